// Library calls typed into the shell, such as db.set("user:1", {"age": 30}, ttl=3600). Each runs
// the command that does the same. tools/input/call_syntax.h has the syntax.
#pragma once

#include <string_view>

#include "tools/commands/command.h"

namespace ashlar::tools {

// Whether `line` starts with a call or an assignment. No valid command does.
bool is_call(std::string_view line);

// Whether `line` is only the name of a variable that is no command's name.
bool names_a_variable(Session& session, std::string_view line);

// Runs the first statement of *line, and leaves the rest there. False and empty results are values,
// as in Python, so the outcome is never "no".
Outcome run_call(Session& session, std::string_view* line);

}  // namespace ashlar::tools
