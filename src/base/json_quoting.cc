#include "base/json_quoting.h"

#include "base/hex.h"

namespace ashlar {

void append_json_string(std::string_view value, std::string* out) {
  out->push_back('"');
  std::size_t plain = 0;  // where the bytes begin that are not written yet
  for (std::size_t i = 0; i < value.size(); ++i) {
    const char byte = value[i];
    const auto surrogate = byte == '\xed' ? leading_surrogate(value.substr(i)) : std::nullopt;
    if (static_cast<unsigned char>(byte) >= 0x20 && byte != '"' && byte != '\\' && !surrogate) {
      continue;
    }
    out->append(value.substr(plain, i - plain));
    if (surrogate) {
      append_surrogate_escape(*surrogate, out);
      i += 2;
    } else {
      append_escaped_byte(byte, '"', out);
    }
    plain = i + 1;
  }
  out->append(value.substr(plain));
  out->push_back('"');
}

std::string json_quoted(std::string_view value) {
  std::string text;
  append_json_string(value, &text);
  return text;
}

void append_escaped_byte(char byte, char quote, std::string* out) {
  switch (byte) {
    case '\b':
      out->append("\\b");
      return;
    case '\t':
      out->append("\\t");
      return;
    case '\n':
      out->append("\\n");
      return;
    case '\f':
      out->append("\\f");
      return;
    case '\r':
      out->append("\\r");
      return;
    default:
      break;
  }
  if (byte == quote || byte == '\\') {
    out->push_back('\\');
    out->push_back(byte);
  } else if (static_cast<unsigned char>(byte) < 0x20) {
    out->append("\\u00").append(to_hex(std::string_view(&byte, 1)));
  } else {
    out->push_back(byte);
  }
}

std::optional<uint32_t> leading_surrogate(std::string_view text) {
  if (text.size() < 3 || text[0] != '\xed') return std::nullopt;
  const uint32_t second = static_cast<unsigned char>(text[1]);
  const uint32_t third = static_cast<unsigned char>(text[2]);
  if ((second & 0xe0) != 0xa0 || (third & 0xc0) != 0x80) return std::nullopt;
  return 0xd000 | (second & 0x3f) << 6 | (third & 0x3f);
}

void append_surrogate_escape(uint32_t surrogate, std::string* out) {
  out->append("\\u");
  for (int shift = 12; shift >= 0; shift -= 4) *out += kHexadecimalDigits[surrogate >> shift & 15];
}

}  // namespace ashlar
