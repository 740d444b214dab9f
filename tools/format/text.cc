#include "tools/format/text.h"

#include "base/hex.h"

namespace ashlar::tools {

namespace {

unsigned byte_at(std::string_view bytes, std::size_t at) {
  return static_cast<unsigned char>(bytes[at]);
}

// Length of the well-formed UTF-8 character at `at`; 0 if there is none.
std::size_t character_bytes(std::string_view bytes, std::size_t at) {
  const unsigned first = byte_at(bytes, at);
  if (first < 0x80) return 1;
  const std::size_t length = first < 0xc2 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (length == 0 || first > 0xf4 || bytes.size() - at < length) return 0;
  for (std::size_t i = 1; i < length; ++i) {
    if ((byte_at(bytes, at + i) & 0xc0) != 0x80) return 0;
  }
  const unsigned second = byte_at(bytes, at + 1);
  if (first == 0xe0 && second < 0xa0) return 0;  // overlong
  if (first == 0xed && second > 0x9f) return 0;  // surrogates
  if (first == 0xf0 && second < 0x90) return 0;  // overlong
  if (first == 0xf4 && second > 0x8f) return 0;  // beyond U+10FFFF
  return length;
}

// C0, DEL and C1 characters move a terminal's cursor or worse.
bool is_control(std::string_view bytes, std::size_t at) {
  const unsigned first = byte_at(bytes, at);
  return first < 0x20 || first == 0x7f || (first == 0xc2 && byte_at(bytes, at + 1) < 0xa0);
}

int hex_value(char digit) {
  if (digit >= '0' && digit <= '9') return digit - '0';
  if (digit >= 'a' && digit <= 'f') return digit - 'a' + 10;
  if (digit >= 'A' && digit <= 'F') return digit - 'A' + 10;
  return -1;
}

}  // namespace

bool is_utf8(std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size();) {
    const std::size_t length = character_bytes(bytes, at);
    if (length == 0) return false;
    at += length;
  }
  return true;
}

bool is_printable(std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size();) {
    const std::size_t length = character_bytes(bytes, at);
    if (length == 0 || is_control(bytes, at)) return false;
    at += length;
  }
  return true;
}

std::string escape(std::string_view bytes) {
  std::string text;
  text.reserve(bytes.size());
  for (std::size_t at = 0; at < bytes.size();) {
    const std::size_t length = character_bytes(bytes, at);
    if (length == 0) {
      append_hex_escape(&text, byte_at(bytes, at++));
      continue;
    }
    if (is_control(bytes, at)) {
      for (std::size_t i = 0; i < length; ++i) append_hex_escape(&text, byte_at(bytes, at + i));
    } else if (bytes[at] == '\\') {
      text += "\\\\";
    } else {
      text.append(bytes.substr(at, length));
    }
    at += length;
  }
  return text;
}

std::size_t direction_character_bytes(std::string_view text) {
  if (text.starts_with("\xd8\x9c")) return 2;
  if (text.size() < 3 || text[0] != '\xe2') return 0;
  const unsigned rest = byte_at(text, 1) << 8 | byte_at(text, 2);
  const bool found = rest == 0x808e || rest == 0x808f || (rest >= 0x80a8 && rest <= 0x80ae) ||
                     (rest >= 0x81a6 && rest <= 0x81a9);
  return found ? 3 : 0;
}

std::string for_terminal(std::string_view text) {
  std::string shown;
  shown.reserve(text.size());
  while (!text.empty()) {
    const std::size_t length = character_bytes(text, 0);
    const bool is_layout = text[0] == '\n' || text[0] == '\t' || text.starts_with("\r\n");
    const std::string_view character = text.substr(0, length == 0 ? 1 : length);
    if (is_layout || (length > 0 && !is_control(text, 0) && direction_character_bytes(text) == 0)) {
      shown.append(character);
    } else {
      for (const char byte : character) append_hex_escape(&shown, byte);
    }
    text.remove_prefix(character.size());
  }
  return shown;
}

std::string unescape(std::string_view text) {
  std::string bytes;
  bytes.reserve(text.size());
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '\\' && at + 1 < text.size() && text[at + 1] == '\\') {
      bytes += '\\';
      ++at;
    } else if (text[at] == '\\' && at + 3 < text.size() && text[at + 1] == 'x' &&
               hex_value(text[at + 2]) >= 0 && hex_value(text[at + 3]) >= 0) {
      bytes += static_cast<char>(hex_value(text[at + 2]) * 16 + hex_value(text[at + 3]));
      at += 3;
    } else {
      bytes += text[at];
    }
  }
  return bytes;
}

}  // namespace ashlar::tools
