// The HTTP server for metrics, health checks and the console.
#pragma once

#include <memory>

#include "server/server.h"

namespace ashlar::web {

// Ownership: destroy it before the server stops.
class AdminPort {
 public:
  // Listens as Settings::admin says. Fails with kBusy if the address is in use.
  static Result<std::unique_ptr<AdminPort>> start(redis::Server& server);
};

}  // namespace ashlar::web
