// Queries inside a transaction across shards. The shards run them with their indexes, and see the
// transaction's writes as an overlay.
#pragma once

#include <string>
#include <vector>

#include "commands/core/call.h"
#include "commands/core/command_table.h"

namespace ashlar::cluster {

void add_transaction_queries(redis::CommandTable* table);

// As NestedGuard::find_matches().
Result<std::vector<std::string>> find_matches_on_shards(const redis::Call& call);

}  // namespace ashlar::cluster
