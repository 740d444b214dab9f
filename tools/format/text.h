// Byte strings as text that a person can read and type back.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ashlar::tools {

// Whether `bytes` is well-formed UTF-8 (RFC 3629: no overlong forms, no surrogates).
bool is_utf8(std::string_view bytes);

// UTF-8 without control characters: what can be shown as it is.
bool is_printable(std::string_view bytes);

// Unprintable bytes as \xNN and a backslash as \\; printable text is otherwise unchanged. The
// result has no line end or tab in it. unescape() gives the bytes back.
std::string escape(std::string_view bytes);

// Length of the character at the start of `text` if it changes the direction of text or separates
// lines (U+061C, U+200E, U+200F, U+2028 to U+202E, U+2066 to U+2069); otherwise 0.
std::size_t direction_character_bytes(std::string_view text);

// Writes control and direction characters, and bytes that are not UTF-8, as \xNN. Tabs, line ends
// and backslashes stay, so it can be applied to text that is laid out or escaped already.
std::string for_terminal(std::string_view text);

// Replaces \xNN by the byte and \\ by a backslash. Any other backslash stands for itself.
std::string unescape(std::string_view text);

}  // namespace ashlar::tools
