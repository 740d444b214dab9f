// What makes a server a node of a cluster; src/cluster/ implements it.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "net/event_loop.h"
#include "server/run/parking.h"
#include "server/run/router.h"

namespace ashlar::redis {

// One of the server's event loops.
struct LoopAccess {
  net::EventLoop& events;
  // Sends a client that the loop holds to its destination. On the loop only.
  std::function<void(const ClientPointer&)> dispatch;
};

struct ServerParts {
  ServerState& server;
  Executor& executor;
  PubSub& pubsub;
  Parking& parking;
  std::vector<LoopAccess> loops;
};

// The server calls these in this order, each at most once.
class Clustering {
 public:
  virtual ~Clustering() = default;

  // The database of ServerState::shard, on which commands run that need no data. Sets the memory in
  // the settings.
  virtual Result<std::unique_ptr<Database>> open_database(ServerState* server) = 0;
  // Sets the router and the controls for replication.
  virtual void attach(const ServerParts& parts) = 0;
  // Does not wait for other nodes.
  virtual Status start() = 0;
  // Hands its shards' leadership over, while clients are still served.
  virtual void resign() = 0;
  // After the event loops have stopped: ends whatever waits for them.
  virtual void stop_calls() = 0;
  // After the event loops and the workers have stopped.
  virtual Status stop() = 0;
};

}  // namespace ashlar::redis
