// How a cluster takes part in the running of requests.
#pragma once

#include <functional>
#include <optional>

#include "server/run/executor.h"

namespace ashlar::redis {

// From this format version on, a node sends this status reply once a second while it runs the
// command of another node, which can thus tell a slow command from a dead connection.
inline constexpr uint64_t kPeerHeartbeatFormat = 5;
inline constexpr std::string_view kPeerHeartbeat = "ASH.RUNNING";

// Threads: any, each with a client that it holds.
class Router : public NestedGuard {
 public:
  // Gives the shard of a command's keys; none if it has no keys, or keys of several slots.
  using ShardLocator = std::function<std::optional<uint32_t>(const Command&, Arguments)>;

  // The locator keeps the present slot map, so it always gives the same shard for a key.
  virtual ShardLocator shard_locator() const = 0;
  // Is called before each request. True if it may run at the venue; false if the client has to go
  // to its `destination` first. An error is the reply. It sets Route::running.
  virtual Result<bool> route(Client& client, Venue& venue) = 0;
  // Takes a client whose destination is kConfirming. It comes back through its mailbox.
  virtual void confirm(ClientPointer client) = 0;
  // Whether a node of the cluster serves clients at this "host:port", as MOVED writes it.
  virtual bool has_node_at(std::string_view address) const = 0;
};

}  // namespace ashlar::redis
