// Commands that take several lines.
#pragma once

#include <string_view>

namespace ashlar::tools {

// Whether `command`, lines with their ends, has a quote or a bracket open, so that the next line
// belongs to it, too. A line that begins with no command or call is complete.
bool is_unfinished(std::string_view command);

}  // namespace ashlar::tools
