#include "web/engine_commands.h"

namespace ashlar::web {

void add_engine_commands(redis::ServerState*) {}

}  // namespace ashlar::web
