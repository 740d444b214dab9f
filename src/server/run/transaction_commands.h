// MULTI, EXEC and WATCH, and the interactive transactions of ASH.BEGIN.
#pragma once

#include "server/state/server_state.h"

namespace ashlar::redis {

// Adds them to state->commands. Both arguments must outlive them.
void add_transaction_commands(ServerState* state);

}  // namespace ashlar::redis
