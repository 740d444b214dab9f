// UTF-8 (RFC 3629): what is well-formed, how many characters, and how one is written.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar {

bool is_utf8(std::string_view text);

// Offset of the first character that is not well-formed; the size if all are.
std::size_t first_invalid_utf8(std::string_view text);

// The text itself if it is UTF-8, else printable(text): for what must be UTF-8.
std::string utf8_or_printable(std::string_view text);

// Number of characters in well-formed text.
std::size_t count_characters(std::string_view text);

// JSON strings may hold lone surrogates ("\ud800"). In memory each takes the three bytes that UTF-8
// would give to a character of that number (WTF-8).
bool is_utf8_with_surrogates(std::string_view text);
// `text` with the JSON escape in place of each surrogate.
std::string with_escaped_surrogates(std::string_view text);

// At most U+10FFFF; a surrogate is written as WTF-8.
void append_utf8(uint32_t character, std::string* out);

}  // namespace ashlar
