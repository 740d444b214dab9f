#include "document/utf8.h"

#include <simdjson.h>

#include <algorithm>

#include "base/hex.h"
#include "base/json_quoting.h"
#include "base/printable.h"

namespace ashlar {
namespace {

// How many bytes a character has that begins with `lead`.
std::size_t character_bytes(unsigned char lead) {
  if (lead >= 0xf0) return 4;
  if (lead >= 0xe0) return 3;
  return lead >= 0xc0 ? 2 : 1;
}

// The first call makes objects of simdjson's that the program's end destroys in the reverse order.
// They come before all static objects of the program, one of which may be a Database that uses them
// until it is destroyed itself.
[[gnu::constructor(101)]] void make_simdjson_outlive_static_objects() {
  static_cast<void>(is_utf8({}));
}

}  // namespace

bool is_utf8(std::string_view text) {
  return simdjson::validate_utf8(text.data(), text.size());
}

std::size_t first_invalid_utf8(std::string_view text) {
  std::size_t at = 0;
  while (at < text.size()) {
    const std::string_view character =
        text.substr(at, character_bytes(static_cast<unsigned char>(text[at])));
    if (!is_utf8(character)) break;
    at += character.size();
  }
  return at;
}

std::string utf8_or_printable(std::string_view text) {
  return is_utf8(text) ? std::string(text) : printable(text);
}

std::size_t count_characters(std::string_view text) {
  return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), [](char byte) {
    return (static_cast<unsigned char>(byte) & 0xc0) != 0x80;
  }));
}

std::string with_escaped_surrogates(std::string_view text) {
  std::string escaped;
  for (std::size_t at = 0; (at = text.find('\xed')) != std::string_view::npos;) {
    const auto surrogate = leading_surrogate(text.substr(at));
    escaped.append(text.substr(0, surrogate ? at : at + 1));
    if (surrogate) append_surrogate_escape(*surrogate, &escaped);
    text.remove_prefix(at + (surrogate ? 3 : 1));
  }
  return escaped.append(text);
}

bool is_utf8_with_surrogates(std::string_view text) {
  return is_utf8(text) || is_utf8(with_escaped_surrogates(text));
}

void append_utf8(uint32_t character, std::string* out) {
  const auto tail = [&](int shift) {
    out->push_back(static_cast<char>(0x80 | ((character >> shift) & 0x3f)));
  };
  if (character < 0x80) {
    out->push_back(static_cast<char>(character));
  } else if (character < 0x800) {
    out->push_back(static_cast<char>(0xc0 | (character >> 6)));
    tail(0);
  } else if (character < 0x10000) {
    out->push_back(static_cast<char>(0xe0 | (character >> 12)));
    tail(6);
    tail(0);
  } else {
    out->push_back(static_cast<char>(0xf0 | (character >> 18)));
    tail(12);
    tail(6);
    tail(0);
  }
}

}  // namespace ashlar
