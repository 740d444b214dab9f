// What monitoring systems ask of a server.
#pragma once

#include <string>

#include "server/state/server_state.h"

namespace ashlar::web {

// In Prometheus's text format.
std::string metrics_text(const redis::ServerState& server);
// The scrape of a server that is starting or stopping.
std::string metrics_text_without_server();
// The error says why the server needs a restart.
Status check_liveness(const redis::ServerState& server);
// The error says why clients should not be sent here now.
Status check_readiness(const redis::ServerState& server);

}  // namespace ashlar::web
