#include "server/state/server_state.h"

namespace ashlar::redis {

Options database_options(const ServerState& state) {
  Options options;
  options.memory_budget = state.settings.memory;
  options.durability = state.settings.durability;
  options.log_retention = state.tunables.backlog_bytes;
  options.env = state.settings.env;
  options.logger = [log = state.log](LogLevel level, std::string_view message) {
    log(level, "engine", {{"message", std::string(message)}});
  };
  return options;
}

}  // namespace ashlar::redis
