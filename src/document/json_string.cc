#include "document/json_string.h"

#include <charconv>
#include <cstdint>
#include <optional>

#include "document/utf8.h"

namespace ashlar {
namespace {

constexpr std::string_view kEscapeLetters = "\"\\/bfnrt";
constexpr std::string_view kEscapedBytes = "\"\\/\b\f\n\r\t";
constexpr std::size_t kUnitEscapeBytes = 6;
constexpr uint32_t kFirstHighSurrogate = 0xd800;
constexpr uint32_t kFirstLowSurrogate = 0xdc00;
constexpr uint32_t kEndOfSurrogates = 0xe000;

// The UTF-16 code unit whose escape `text` starts with.
std::optional<uint32_t> leading_code_unit(std::string_view text) {
  if (text.size() < kUnitEscapeBytes || !text.starts_with("\\u")) return std::nullopt;
  uint32_t unit = 0;
  const char* const end = text.data() + kUnitEscapeBytes;
  if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  return unit;
}

// Removes the escape of a code unit, or of a surrogate pair, from the front.
std::optional<uint32_t> take_code_point(std::string_view* text) {
  const auto unit = leading_code_unit(*text);
  if (!unit) return std::nullopt;
  text->remove_prefix(kUnitEscapeBytes);
  if (*unit < kFirstHighSurrogate || *unit >= kFirstLowSurrogate) return unit;
  const uint32_t low = leading_code_unit(*text).value_or(0);
  if (low < kFirstLowSurrogate || low >= kEndOfSurrogates) return unit;
  text->remove_prefix(kUnitEscapeBytes);
  return 0x10000 + ((*unit - kFirstHighSurrogate) << 10) + (low - kFirstLowSurrogate);
}

}  // namespace

std::size_t escape_length(std::string_view text) {
  if (text.size() >= 2 && kEscapeLetters.find(text[1]) != std::string_view::npos) return 2;
  return leading_code_unit(text) ? kUnitEscapeBytes : 0;
}

std::string unescape_json(std::string_view content) {
  std::string value;
  value.reserve(content.size());
  for (std::size_t at = 0; (at = content.find('\\')) != std::string_view::npos;) {
    value.append(content.substr(0, at));
    content.remove_prefix(at);
    if (const auto point = take_code_point(&content)) {
      append_utf8(*point, &value);
    } else {
      value.push_back(kEscapedBytes[kEscapeLetters.find(content[1])]);
      content.remove_prefix(2);
    }
  }
  value.append(content);
  return value;
}

bool has_optional_escape(std::string_view content) {
  for (std::size_t at = 0; (at = content.find('\\', at)) != std::string_view::npos; at += 2) {
    if (content[at + 1] == 'u' || content[at + 1] == '/') return true;
  }
  return false;
}

bool has_lone_surrogate(std::string_view text) {
  for (std::size_t at = 0; (at = text.find('\\')) != std::string_view::npos;) {
    text.remove_prefix(at);
    const auto point = take_code_point(&text);
    if (point && *point >= kFirstHighSurrogate && *point < kEndOfSurrogates) return true;
    if (!point) text.remove_prefix(text.size() > 1 ? 2 : 1);
  }
  return false;
}

}  // namespace ashlar
