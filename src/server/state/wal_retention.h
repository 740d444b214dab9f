// What the operator is told about the old WAL that is kept for change feeds and replicas.
#pragma once

#include <cstdint>
#include <string>

#include "server/state/server_state.h"

namespace ashlar::redis {

// Of all shards of this server.
struct WalRetention {
  bool is_active = false;
  uint64_t retained_bytes = 0;  // as of the last flush
};

WalRetention wal_retention_of(const ServerState& server);

// Logs how to turn retention off, if it is active.
void log_wal_retention(const ServerState& server, LogLevel level, const std::string& cause);

}  // namespace ashlar::redis
