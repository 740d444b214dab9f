// Replaces a shard's database by a received copy while its clients stay connected.
#pragma once

#include <functional>
#include <string>

#include "server/state/server_state.h"

namespace ashlar::redis {

struct SwapRequest {
  Options options;         // to open it with, as a follower
  bool keeps_old = false;  // sets the old database aside instead of removing it
  std::function<bool()> is_cancelled;
  bool only_reopens = false;  // there is no copy: it keeps its files and snapshots
};

// Shard::close(), which soon disconnects the clients that use it in an ASH.BEGIN or a long command.
bool close_shard(ServerState& server, Shard& shard,
                 const std::function<bool(std::chrono::milliseconds waited)>& keeps_waiting);

// The copy is in the folder's kIncomingFolderName, and verified. Requests wait meanwhile. Clients
// in an ASH.BEGIN or a long command are disconnected. Returns where the old database is kept.
//   kAborted  it was cancelled, and nothing has changed.
// After any other error the shard has the old database or the new one, or is closed if neither
// opens.
Result<std::string> swap_database(ServerState& server, Shard& shard, const SwapRequest& request);
// The step of swap_database() that replaces the database of a closed shard, and opens the shard.
Result<std::string> swap_files(Shard& shard, const SwapRequest& request);

}  // namespace ashlar::redis
