// The parts of add_key_commands().
#pragma once

#include "commands/core/command_table.h"

namespace ashlar::redis::key_commands {

void add_expiry_commands(CommandTable* table);
void add_database_commands(CommandTable* table);
void add_object_commands(CommandTable* table);
void add_dump_commands(CommandTable* table);
void add_sort_commands(CommandTable* table);

}  // namespace ashlar::redis::key_commands
