// ASH.CHANGES and ASH.DIGEST.
#pragma once

#include "commands/core/command_table.h"

namespace ashlar::redis {

void add_change_commands(CommandTable* table);

}  // namespace ashlar::redis
