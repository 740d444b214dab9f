// The parts of add_json_commands().
#pragma once

#include <vector>

#include "commands/core/command.h"

namespace ashlar::redis::json_commands {

std::vector<CommandSpec> read_specs();
// Commands that set or remove values of any type.
std::vector<CommandSpec> write_specs();
// Commands that change numbers, booleans, strings or arrays in place.
std::vector<CommandSpec> edit_specs();

}  // namespace ashlar::redis::json_commands
