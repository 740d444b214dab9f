// The families of administrative commands, and what they share.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "commands/core/call.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

class Backups;

// Clients choose the commands that they send by this version.
inline constexpr std::string_view kRedisVersion = "7.4.0";
// The one module that is listed: clients offer the JSON commands only if it is.
inline constexpr std::string_view kJsonModuleName = "ReJSON";
inline constexpr int kJsonModuleVersion = 20600;

// A handler that passes the state to `run`.
inline Handler with_state(ServerState* state, Status (*run)(ServerState&, Call&)) {
  return [state, run](Call& call) { return run(*state, call); };
}

// Calls visit(command) for every command and subcommand without kUnsupported.
template <typename Visit>
void for_each_command(const CommandTable& table, const Visit& visit) {
  for (const Command& command : table.all()) {
    if (!command.has(kUnsupported)) visit(command);
  }
}

// Matches a name of at most a few dozen bytes, in any case, and spends steps for the pattern.
inline Result<bool> matches_name(const Call& call, std::string_view pattern,
                                 std::string_view name) {
  ASHLAR_TRY(call.allowance().spend(1 + pattern.size() / 8));
  return matches_pattern(pattern, name, true);
}

// With the fewest digits, such as "50" and "99.9".
std::string percentile_text(double percent);

// An empty name removes it.
Status set_client_name(ServerState& state, const Call& call, std::string_view name);
void reply_modules(Reply& reply);

void add_connection_commands(ServerState* state);
void add_acl_commands(ServerState* state);
void add_client_commands(ServerState* state);
void add_introspection_commands(ServerState* state);
void add_config_commands(ServerState* state);
void add_info_command(ServerState* state, std::shared_ptr<const Backups> backups);
void add_latency_commands(ServerState* state);
void add_memory_commands(ServerState* state);
void add_server_commands(ServerState* state, const std::shared_ptr<Backups>& backups);
void add_unsupported_commands(ServerState* state);

}  // namespace ashlar::redis
