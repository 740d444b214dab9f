// Tells the backslashes of a Windows path from the escapes \xNN and \\ in an argument.
#pragma once

#include <string>
#include <string_view>

#include "ashlar/status.h"

namespace ashlar::tools {

// Whether `typed` is to be taken literally. It must look like a path (C:\…, \\host\…, .\…, or with
// a folder x64 or x86), have a backslash that starts no escape, and show no sign of deliberate
// escaping. What escape() writes never qualifies.
bool is_windows_path(std::string_view typed);

// kInvalidArgument if resolving the escapes of `typed` is probably not what the user meant.
Status check_backslashes(std::string_view typed);
// As escape(), in a form that check_backslashes() accepts.
std::string escape_unmistakably(std::string_view bytes);

// The user's text for a message: unchanged if it is printable, else escaped; cut if it is long.
std::string excerpt(std::string_view text);

}  // namespace ashlar::tools
