#include "server/admin/admin_commands.h"

#include <memory>

#include "server/admin/admin_families.h"
#include "server/admin/backups.h"

namespace ashlar::redis {

void add_admin_commands(ServerState* state) {
  const auto backups = std::make_shared<Backups>(state);
  state->backups = backups.get();
  add_connection_commands(state);
  add_acl_commands(state);
  add_client_commands(state);
  add_introspection_commands(state);
  add_config_commands(state);
  add_info_command(state, backups);
  add_latency_commands(state);
  add_memory_commands(state);
  add_server_commands(state, backups);
  add_unsupported_commands(state);
}

}  // namespace ashlar::redis
