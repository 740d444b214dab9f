// Bytes as hexadecimal digits in lower case.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace ashlar {

inline constexpr std::string_view kHexadecimalDigits = "0123456789abcdef";

inline std::string to_hex(std::string_view bytes) {
  std::string text(2 * bytes.size(), '\0');
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    text[2 * at] = kHexadecimalDigits[static_cast<unsigned char>(bytes[at]) >> 4U];
    text[2 * at + 1] = kHexadecimalDigits[static_cast<unsigned char>(bytes[at]) & 15U];
  }
  return text;
}

inline std::string to_hex(std::span<const unsigned char> bytes) {
  return to_hex(std::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size()));
}

// Appends \xNN.
inline void append_hex_escape(std::string* out, unsigned char byte) {
  out->append({'\\', 'x', kHexadecimalDigits[byte >> 4U], kHexadecimalDigits[byte & 15U]});
}

// nullopt unless to_hex() could have written the text.
inline std::optional<std::string> from_hex(std::string_view text) {
  if (text.size() % 2 != 0 || text.find_first_not_of(kHexadecimalDigits) != std::string_view::npos)
    return std::nullopt;
  const auto value_of = [](char digit) { return digit <= '9' ? digit - '0' : digit - 'a' + 10; };
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); at += 2)
    bytes.push_back(static_cast<char>(16 * value_of(text[at]) + value_of(text[at + 1])));
  return bytes;
}

}  // namespace ashlar
