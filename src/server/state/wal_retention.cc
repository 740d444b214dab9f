#include "server/state/wal_retention.h"

#include "db/engine.h"

namespace ashlar::redis {

WalRetention wal_retention_of(const ServerState& server) {
  WalRetention retention;
  for (const auto& shard : server.controls.shards()) {
    const Shard::Lease lease = shard->try_lease();
    if (!lease || !shard->engine().has_history()) continue;
    retention.is_active = server.tunables.backlog_bytes > 0;
    retention.retained_bytes += shard->engine().backlog().kept_bytes();
  }
  return retention;
}

void log_wal_retention(const ServerState& server, LogLevel level, const std::string& cause) {
  if (!wal_retention_of(server).is_active) return;
  server.log(level, "WAL retention is on",
             {{"cause", cause},
              {"limit_bytes", std::to_string(server.tunables.backlog_bytes)},
              {"hint", "repl-backlog-size = 0 in the configuration turns it off"}});
}

}  // namespace ashlar::redis
