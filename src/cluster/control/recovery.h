// Recovers from a lost quorum: makes a stopped node the only founder of a new cluster, with the
// newest copy of each shard that the survivors have.
#pragma once

#include <string>
#include <vector>

#include "ashlar/options.h"
#include "ashlar/result.h"

namespace ashlar::cluster {

struct RecoveryRequest {
  std::string folder{};
  // Of further survivors, or with restored backups. They are only read.
  std::vector<std::string> other_folders{};
  // Slots of which no folder has a copy become empty shards. Otherwise they are an error.
  bool accepts_lost_slots = false;
  bool is_dry_run = false;
};

// Returns a report of what may be lost. `options` is for all databases, and has an Env.
//
// The new content is built in a subfolder, and one rename commits it. After a crash before that
// rename the node is unchanged. After a later one it refuses to start, and the next call finishes.
//
//   kBusy             a server is running on one of the folders.
//   kInvalidArgument  a folder is not of this cluster, or some slots have no copy.
Result<std::string> recover_cluster(const RecoveryRequest& request, const Options& options);

}  // namespace ashlar::cluster
