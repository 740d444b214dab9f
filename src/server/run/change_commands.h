// ASH.CHANGES and ASH.DIGEST.
#pragma once

#include "server/state/server_state.h"

namespace ashlar::redis {

void add_change_commands(ServerState* state);

}  // namespace ashlar::redis
