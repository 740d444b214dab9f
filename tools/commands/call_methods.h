// The methods of `db` in the shell, and the commands that they stand for.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tools/commands/command.h"
#include "tools/commands/dialect.h"

namespace ashlar::tools {

struct CallArgument {
  std::string keyword;  // empty if it is given by position
  CallValue value;
};

struct BoundCall {
  const Command* command = nullptr;
  Arguments arguments;
};

// The command for a call of `function`, such as "db.get". kInvalidArgument for an unknown function
// or wrong arguments, with what was probably meant.
Result<BoundCall> bind_call(std::string_view function, std::vector<CallArgument> arguments);

}  // namespace ashlar::tools
