// ASH.TREE, from which the console draws its tree of prefixes.
#pragma once

#include "commands/core/command_table.h"

namespace ashlar::web {

void add_tree_command(redis::CommandTable* table);

}  // namespace ashlar::web
