// Forms that users bring from other shells. Each applies only where the words have no meaning as
// they stand, so that no script changes its effect.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "tools/commands/command.h"

namespace ashlar::tools {

// `path` with $HOME in place of the ~ of "~/", unless the current folder has an entry named ~.
std::string expand_home(const std::string& path);

// Expands the arguments and option values that the command's usage calls FILE or FOLDER.
void expand_paths(const Command& command, Arguments* arguments);

// A query with `skip N` in place of SQL's `offset N`.
std::string with_skip_for_offset(std::string_view command, const std::string& text);

// Whether -h, as the only argument, can be nothing but a request for help. To `get` it is a key.
bool takes_dash_h_for_help(const Command& command);

// The offset of the first ; outside quotes that a blank or the end follows; npos if there is none.
std::size_t find_terminator(const Command& command, std::string_view text);

// Whether the ; that ends `text`, the arguments of a command, is no part of a key or value.
bool ends_with_terminator(const Command& command, std::string_view text);

// Whether the single argument of `delete` looks like a prefix or a query rather than a key.
bool is_unlike_a_key(std::string_view word);

}  // namespace ashlar::tools
