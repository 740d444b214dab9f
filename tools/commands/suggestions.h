// "Did you mean": the closest known name to one that is not known.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "ashlar/status.h"

namespace ashlar::tools {

// The name that `typed` is a slip or an abbreviation of, whatever its case; empty if none is close.
std::string_view closest_name(std::string_view typed, const std::vector<std::string_view>& names);

// "; did you mean NAME?", or nothing if no name is close.
std::string did_you_mean(std::string_view typed, const std::vector<std::string_view>& names);

// What to type for a word of another database's shell, or for a mistyped command; may be empty.
std::string_view suggested_command(std::string_view typed);

// The kInvalidArgument for a command that does not exist.
Status unknown_command(std::string_view typed);

}  // namespace ashlar::tools
