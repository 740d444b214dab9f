// A purge rewrites one SSTable without its garbage, and leaves it at its place in the tree.
//
// Unlike a merge, a purge does not wait for the deletions to be flushed, and needs no more free
// space than the live part of that SSTable.
//
// [PURGE-1] The horizon of the Liveness is not above any snapshot, and every commit up to it is
//           durable. Otherwise a crash could take back a deletion whose victim is already gone.
// [PURGE-2] The manifest edit records the WAL position after those commits as `log_synced`. Whoever
//           uses the version, a checkpoint or a read-only process too, replays the WAL that far.
// [PURGE-3] A rewritten fragment becomes the newest of its partition. It keeps no key that a newer
//           fragment has, because those fragments are all within the horizon [VER-1].
#pragma once

#include <cstdint>
#include <set>

#include "compaction/job_context.h"
#include "compaction/liveness.h"

namespace ashlar {

struct PurgeRequest {
  // The file number of the SSTable. With 0, the purge instead removes all SSTables that lie inside
  // a deleted range, without reading them.
  uint64_t table = 0;
  // The live values that the SSTable has in these files move to a new one.
  std::set<uint64_t> relocated_value_files{};
};

// False if the SSTable is gone or damaged, or [PURGE-3] forbids it for now.
bool can_purge(const Liveness& liveness, const PurgeRequest& request);

// Makes the edit durable and publishes the new version. can_purge() must hold, and no merge may run
// since `liveness` was made.
Status run_purge(const JobContext& context, const Liveness& liveness, uint64_t log_synced,
                 const PurgeRequest& request, JobReport* report);

}  // namespace ashlar
