// The HTTP server for metrics, health checks and the console.
#pragma once

#include <memory>

#include "server/server.h"

namespace ashlar::web {

class HttpServer;
class Routes;

// It answers probes from before the server is opened until after it has stopped.
//
// Ownership: the Server object must outlive it.
class AdminPort {
 public:
  // Listens as Settings::admin says. Fails with kBusy if the address is in use.
  static Result<std::unique_ptr<AdminPort>> start(redis::Server& server);
  // Closes the connections, and cancels the requests that are running.
  ~AdminPort();

  // Call it once Server::open() has succeeded.
  void begin_serving();
  // Call it before Server::stop(). Cancels the requests that are running, and waits for them.
  void begin_stopping();

 private:
  explicit AdminPort(redis::Server& server);

  // Declared first: the threads of `routes_` post to its event loop until they end.
  const std::unique_ptr<HttpServer> http_;
  const std::unique_ptr<Routes> routes_;
};

}  // namespace ashlar::web
