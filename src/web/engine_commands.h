// The commands that show the engine's files and memtables.
#pragma once

#include "server/state/server_state.h"

namespace ashlar::web {

// ASH.ENGINE, ASH.LOCATE, ASH.SIZE, ASH.FLUSH and ASH.TREE.
void add_engine_commands(redis::ServerState* server);

}  // namespace ashlar::web
