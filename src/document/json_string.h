// Escapes in JSON strings (RFC 8259, section 7).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ashlar {

// The length of the escape that `text` starts with, backslash included; 0 if it is invalid.
std::size_t escape_length(std::string_view text);

// Decodes the valid content of a string, without its quotes. Lone surrogates become WTF-8.
std::string unescape_json(std::string_view content);

// Whether valid content has an escape that the writer may write differently.
bool has_optional_escape(std::string_view content);

// Whether a JSON text has the escape of a surrogate without its other half.
bool has_lone_surrogate(std::string_view text);

}  // namespace ashlar
