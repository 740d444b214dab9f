// Deletes the keys of the other half from a shard that was split.
#pragma once

#include <atomic>
#include <string>

#include "cluster/group/replica.h"

namespace ashlar::cluster {

// Where a purge is. A new leader starts again at the first key.
struct PurgeProgress {
  uint64_t slots_index = 0;
  std::string next_key;
  bool has_seen_all = false;
  std::atomic<bool> is_in_step{false};  // whoever has set it owns the other fields
};

// The leader proposes one small commit. After the last one the shard has no foreign keys. The
// deletions are ordinary ones, so they maintain indexes, and the sweeper frees collections.
// The caller has a lease of the shard. `advanced` is called, on any thread, if the step succeeds.
Status purge_some(Replica& replica, const std::shared_ptr<PurgeProgress>& progress,
                  const std::function<void()>& advanced);

}  // namespace ashlar::cluster
