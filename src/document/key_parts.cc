// The keys of ashlar/key.h, and the text of a Time. Users store these keys, so their encoding must
// never change. docs/guides/KEYS.md specifies it.
#include <algorithm>
#include <charconv>
#include <optional>

#include "ashlar/key.h"
#include "base/hex.h"
#include "base/printable.h"
#include "document/timestamp.h"
#include "document/utf8.h"

namespace ashlar {
namespace {

// Starts an integer or a time.
constexpr char kTypedPartMark = '@';

void append_percent_escape(char byte, std::string* key) {
  *key += '%';
  *key += to_hex(std::string_view(&byte, 1));
}

// '*' is escaped because a key that ends with it gets the warning about wildcards.
void append_key_part(const std::string& part, std::string* key) {
  std::size_t valid_end = first_invalid_utf8(part);
  for (std::size_t at = 0; at < part.size(); ++at) {
    const char byte = part[at];
    const bool is_invalid = at == valid_end;
    if (is_invalid) valid_end = at + 1 + first_invalid_utf8(std::string_view(part).substr(at + 1));
    if (is_invalid || static_cast<unsigned char>(byte) < ' ' || byte == '\x7f' || byte == ':' ||
        byte == '%' || byte == '*' || (at == 0 && byte == kTypedPartMark)) {
      append_percent_escape(byte, key);
    } else {
      *key += byte;
    }
  }
}

std::string nines_complement(std::string digits) {
  for (char& digit : digits) digit = static_cast<char>('0' + '9' - digit);
  return digits;
}

// The letter gives the number of digits, so that longer numbers sort after shorter ones.
void append_key_part(uint64_t part, std::string* key) {
  const std::string digits = std::to_string(part);
  key->append({kTypedPartMark, static_cast<char>('a' + digits.size() - 1)}).append(digits);
}

// The letters and digits of negative numbers count down, so that larger magnitudes sort first.
void append_key_part(int64_t part, std::string* key) {
  if (part >= 0) return append_key_part(static_cast<uint64_t>(part), key);
  const std::string digits = nines_complement(std::to_string(0 - static_cast<uint64_t>(part)));
  key->append({kTypedPartMark, static_cast<char>('Z' + 1 - digits.size())}).append(digits);
}

void append_key_part(Time part, std::string* key) {
  std::string text = part.to_string();
  std::erase_if(text, [](char each) { return each == '-' || each == ':'; });
  key->append(1, kTypedPartMark).append(text);
}

// The readers accept more than the writers produce. parse_key() compares the result with the key.
std::optional<KeyPart> read_typed_part(std::string text) {
  constexpr std::string_view kTimeShape = "20260504T070000.000Z";
  if (text.empty()) return std::nullopt;
  if (text[0] <= '9') {
    if (text.size() != kTimeShape.size()) return std::nullopt;
    const Result<Time> time =
        Time::parse(text.insert(13, ":").insert(11, ":").insert(6, "-").insert(4, "-"));
    return time.ok() ? std::optional<KeyPart>(*time) : std::nullopt;
  }
  const bool is_negative = text[0] <= 'Z';
  const std::string digits = is_negative ? nines_complement(text.substr(1)) : text.substr(1);
  uint64_t magnitude = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), magnitude);
  if (!is_negative && !std::in_range<int64_t>(magnitude)) return magnitude;
  return static_cast<int64_t>(is_negative ? 0 - magnitude : magnitude);
}

std::optional<KeyPart> read_key_part(std::string_view text) {
  if (text.starts_with(kTypedPartMark)) return read_typed_part(std::string(text.substr(1)));
  std::string part;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      part += text[at];
      continue;
    }
    part += from_hex(text.substr(at + 1, 2)).value_or("");
    at += 2;
  }
  return part;
}

}  // namespace

Result<Time> Time::parse(argument_internal::Text text) {
  const std::optional<int64_t> ms = read_timestamp(text, true);
  const Point point{std::chrono::milliseconds(ms.value_or(0))};
  if (ms && point >= kFirst && point <= kLast) return Time(point);
  return Status::invalid_argument("'" + utf8_or_printable(text.substr(0, 64)) +
                                  "' is not a time with an offset, such as 2026-05-04T07:00:00Z");
}

std::string Time::to_string() const {
  return timestamp_text(point_.time_since_epoch().count()).value_or("");
}

std::string join_key(std::span<const KeyPart> parts) {
  std::string key;
  for (const KeyPart& part : parts) {
    if (&part != parts.data()) key += ':';
    std::visit([&](const auto& value) { append_key_part(value, &key); }, part);
  }
  return key;
}

Result<std::vector<KeyPart>> parse_key(argument_internal::Text key) {
  std::vector<KeyPart> parts;
  for (std::size_t begin = 0; begin <= key.size();) {
    const std::size_t end = std::min(key.find(':', begin), key.size());
    parts.push_back(read_key_part(key.substr(begin, end - begin)).value_or(KeyPart()));
    begin = end + 1;
  }
  if (join_key(parts) == key) return parts;
  return Status::invalid_argument("'" + printable(key.substr(0, 100)) +
                                  "' is not a key that was made from parts");
}

}  // namespace ashlar
