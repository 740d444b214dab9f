// Deletes the keys of the other half from a shard that was split.
#pragma once

#include <string>

#include "cluster/group/replica.h"

namespace ashlar::cluster {

// Where a purge is. A new leader starts again at the first key.
struct PurgeProgress {
  uint64_t slots_index = 0;
  std::string next_key;
};

// One small commit, by the leader, with a lease. After the last one the shard has no foreign keys.
// The deletions are ordinary ones, so they maintain indexes, and the sweeper frees collections.
Status purge_some(Replica& replica, PurgeProgress* progress);

}  // namespace ashlar::cluster
