#include "server/state/server_state.h"

namespace ashlar::redis {

uint64_t total_commands(const ServerState& state) {
  uint64_t total = 0;
  for (const Command& command : state.commands->all()) {
    if (!command.has(kUnsupported)) total += command.counters.calls;
  }
  return total;
}

void sample_rates(ServerState& state) {
  state.gauges.command_rate.sample(total_commands(state));
  state.gauges.input_rate.sample(state.counters.input_bytes);
  state.gauges.output_rate.sample(state.counters.output_bytes);
}

std::string announced_host(const ServerState& state) {
  const Locked lock(state.tunables.mutex);
  return state.tunables.announced_host.value_or(state.settings.announced_host);
}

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
