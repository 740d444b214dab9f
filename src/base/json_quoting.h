// Writes text as a JSON string, with only the escapes that JSON requires.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar {

// `value` is UTF-8, in which a lone surrogate may be encoded like a character (WTF-8).
void append_json_string(std::string_view value, std::string* out);
std::string json_quoted(std::string_view value);

// One byte of a string that stands between two `quote`s, escaped if it must be.
void append_escaped_byte(char byte, char quote, std::string* out);

// The surrogate that `text` starts with, if any.
std::optional<uint32_t> leading_surrogate(std::string_view text);
// Appends the JSON escape of a surrogate.
void append_surrogate_escape(uint32_t surrogate, std::string* out);

}  // namespace ashlar
