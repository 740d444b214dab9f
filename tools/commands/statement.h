// Turns what was typed into a command and its arguments, or a call, and runs it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tools/commands/command.h"

namespace ashlar::tools {

// Runs the words of the process's command line, of which there is at least one.
Outcome run_words(Session& session, const std::vector<std::string>& words);

// Runs the first statement of *line, which is not blank, and leaves the rest of the line there.
Outcome run_statement(Session& session, std::string_view* line);

}  // namespace ashlar::tools
