// Base64 with padding (RFC 4648).
#pragma once

#include <string>
#include <string_view>

namespace ashlar {

inline constexpr std::string_view kBase64Digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

inline std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4, '=');
  char* next = text.data();
  unsigned bits = 0;
  unsigned count = 0;
  for (const char byte : bytes) {
    bits = bits << 8U | static_cast<unsigned char>(byte);
    for (count += 8; count >= 6; count -= 6) *next++ = kBase64Digits[bits >> (count - 6) & 63U];
  }
  if (count > 0) *next = kBase64Digits[bits << (6 - count) & 63U];
  return text;
}

// False unless to_base64() could have written the text; `*bytes` is unspecified then.
inline bool from_base64(std::string_view text, std::string* bytes) {
  if (text.size() % 4 != 0) return false;
  if (text.ends_with('=')) text.remove_suffix(text.ends_with("==") ? 2 : 1);
  bytes->clear();
  bytes->reserve(text.size() * 3 / 4);
  std::size_t bits = 0;
  unsigned count = 0;
  for (const char digit : text) {
    const std::size_t value = kBase64Digits.find(digit);
    if (value == std::string_view::npos) return false;
    bits = bits << 6U | value;
    count += 6;
    if (count < 8) continue;
    count -= 8;
    bytes->push_back(static_cast<char>(bits >> count));
  }
  return (bits & ((1U << count) - 1)) == 0;
}

}  // namespace ashlar
