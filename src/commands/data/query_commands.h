// The parts of add_query_commands().
#pragma once

#include <vector>

#include "commands/core/command.h"
#include "commands/data/families.h"

namespace ashlar::redis::query_commands {

std::vector<CommandSpec> range_specs();
std::vector<CommandSpec> document_specs();
std::vector<CommandSpec> patch_specs(const CommandTable* table);
// ASH.INDEX, ASH.VERIFY and ASH.COMPACT.
std::vector<CommandSpec> maintenance_specs(const DatabaseOfCall& database,
                                           const CollationCheck& check_collation);

}  // namespace ashlar::redis::query_commands
