// Tells the backslashes of a Windows path from the escapes \xNN and \\ in an argument.
#pragma once

#include <string>
#include <string_view>

namespace ashlar::tools {

// Whether `typed` is to be taken literally. It must look like a path (C:\…, \\host\…, .\…, or with
// a folder x64 or x86), have a backslash that starts no escape, and show no sign of deliberate
// escaping. What escape() writes never qualifies.
bool is_windows_path(std::string_view typed);

// A warning if resolving the escapes of `typed` is probably not what the user meant; else empty.
std::string backslash_warning(std::string_view typed);

// The user's text for a message: unchanged if it is printable, else escaped; cut if it is long.
std::string excerpt(std::string_view text);

}  // namespace ashlar::tools
