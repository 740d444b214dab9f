// A database served over the Redis protocol.
#pragma once

#include <functional>
#include <memory>

#include "ashlar/result.h"
#include "server/clustering.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Threads: any may call request_stop(); the other calls are for the one that started it.
class Server {
 public:
  // Opens the database and listens. Clients are served when it returns. `tune` may set the tunables
  // before the first client connects. Fails as Database::open() does, or with kIoError or kBusy if
  // an address cannot be listened on. With `cluster`, it is a node of one.
  static Result<std::unique_ptr<Server>> start(Settings settings, Log log,
                                               const std::function<void(Tunables&)>& tune = {},
                                               std::unique_ptr<Clustering> cluster = {});
  // Stops, if stop() was not called.
  ~Server();

  const ServerState& state() const;

  void request_stop();
  // Returns after request_stop() or SHUTDOWN.
  void wait();
  // Finishes the writes that were taken and sends their replies, closes the connections, and then
  // the database. Returns the result of Database::close().
  Status stop();

 private:
  struct Parts;

  explicit Server(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace ashlar::redis
