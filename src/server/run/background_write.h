// A commit of the sweeper or the rank builder, between the writer's batches.
#pragma once

#include <functional>

#include "server/state/server_state.h"
#include "types/store.h"

namespace ashlar::redis {

// Runs `change` in a transaction beside the batches, and commits it without a sync. After a
// conflict it runs once more while the writer waits, on the pages that the first run has read.
// `committed` is called before the next batch. The caller has a lease.
//   kBusy  the shard or the clients are paused.
Status write_in_background(ServerState& server, Shard& shard,
                           const std::function<Status(Store&)>& change,
                           const std::function<void()>& committed);

}  // namespace ashlar::redis
