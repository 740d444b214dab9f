// MULTI, EXEC and WATCH, and the interactive transactions of ASH.BEGIN.
#pragma once

#include "server/run/client.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Adds them to state->commands. Both arguments must outlive them.
void add_transaction_commands(ServerState* state);
// TXABORTED if the transaction is_incomplete.
Status check_complete(const OpenTransaction& open);
// Moves an ASH.BEGIN that has used no data yet to the client's shard, of which the caller has a
// lease.
Status restart_transaction(const ServerState& state, Client& client);

}  // namespace ashlar::redis
