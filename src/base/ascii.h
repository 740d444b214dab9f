// Upper and lower case of ASCII letters. Other bytes stay as they are, whatever the locale.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace ashlar {

constexpr char to_lower(char byte) {
  return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte - 'A' + 'a') : byte;
}

constexpr char to_upper(char byte) {
  return byte >= 'a' && byte <= 'z' ? static_cast<char>(byte - 'a' + 'A') : byte;
}

inline std::string to_lower(std::string_view text) {
  std::string lower(text);
  for (char& byte : lower) byte = to_lower(byte);
  return lower;
}

inline std::string to_upper(std::string_view text) {
  std::string upper(text);
  for (char& byte : upper) byte = to_upper(byte);
  return upper;
}

// Whether `text` is `word` in any case. `word` is in lower case.
constexpr bool is_word(std::string_view text, std::string_view word) {
  return std::ranges::equal(text, word, {}, [](char byte) { return to_lower(byte); });
}

}  // namespace ashlar
