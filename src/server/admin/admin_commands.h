// The commands about connections and the server itself: HELLO, CLIENT, INFO, CONFIG and the like.
#pragma once

#include "server/state/server_state.h"

namespace ashlar::redis {

// Adds them to state->commands. The state must outlive them.
void add_admin_commands(ServerState* state);

}  // namespace ashlar::redis
