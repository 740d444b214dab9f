// Python's string literals.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar::tools {

// The offset of the quote that closes the one at `at`; npos if the line ends first.
std::size_t closing_quote(std::string_view text, std::size_t at);

// Resolves the escapes in what stands between the quotes. \xNN is a byte if `is_bytes`, and else a
// character. As in Python, a backslash that starts no escape stands for itself. A Windows path with
// such a backslash is kept whole. kInvalidArgument if a string that may be a path would be
// changed, and for a \u or \U that names no character.
Result<std::string> decode_call_string(std::string_view content, bool is_bytes);

}  // namespace ashlar::tools
