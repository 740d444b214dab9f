#include "tools/import/mongo_values.h"

#include <fmt/format.h>

#include <cstdint>
#include <optional>

#include "base/base64.h"
#include "document/json_number.h"
#include "document/timestamp.h"
#include "tools/format/json_text.h"
#include "tools/format/text.h"
#include "tools/format/units.h"

namespace ashlar::tools {
namespace {

// Bounds the work for each of many nested objects. A $numberDecimal has at most 34 digits.
constexpr std::size_t kLongestWrapperBytes = 256;

std::string_view without_quotes(std::string_view json) {
  return json.starts_with('"') ? json.substr(1, json.size() - 2) : json;
}

// Empty if `json` is not an object with that member.
std::string_view member_value(std::string_view json, std::string_view name) {
  if (!json.starts_with('{')) return {};
  for (JsonMembers members(json); members.next();) {
    if (members.name() == name) return members.value();
  }
  return {};
}

// As mongoexport writes dates: with milliseconds only if there are any, or `with_ms`.
std::optional<std::string> date_text(int64_t ms, bool with_ms) {
  std::optional<std::string> text = timestamp_text(ms);
  if (!text) return std::nullopt;
  if (ms % 1000 == 0 && !with_ms) text->erase(text->find('.'), 4);
  return '"' + *text + '"';
}

std::optional<std::string> plain_date(std::string_view value, bool with_ms) {
  if (value.starts_with('"')) {
    const auto ms = read_timestamp(without_quotes(value), with_ms);
    return ms ? date_text(*ms, with_ms) : std::string(value);
  }
  if (value.starts_with('{')) value = without_quotes(member_value(value, "$numberLong"));
  const auto ms = parse_integer(value);
  return ms.ok() ? date_text(*ms, with_ms) : std::nullopt;
}

std::optional<std::string> plain_uuid(std::string_view binary) {
  constexpr std::size_t kUuidBytes = 16;
  std::string bytes;
  if (member_value(binary, "subType") != "\"04\"" ||
      !from_base64(without_quotes(member_value(binary, "base64")), &bytes) ||
      bytes.size() != kUuidBytes) {
    return std::nullopt;
  }
  std::string text = "\"";
  for (std::size_t at = 0; at < kUuidBytes; ++at) {
    if (at == 4 || at == 6 || at == 8 || at == 10) text += '-';
    text += fmt::format("{:02x}", static_cast<unsigned char>(bytes[at]));
  }
  return text + '"';
}

std::optional<std::string> plain_value(std::string_view object, bool with_ms) {
  JsonMembers members(object);
  if (!members.next()) return std::nullopt;
  const std::string type = members.name();
  const std::string_view value = members.value();
  if (members.next()) return std::nullopt;
  if (type == "$date" || type == "$$date") return plain_date(value, with_ms);
  if (type == "$binary") return plain_uuid(value);
  if ((type == "$oid" || type == "$uuid" || type == "$symbol") && value.starts_with('"')) {
    return std::string(value);
  }
  const bool is_number = type == "$numberInt" || type == "$numberLong" || type == "$numberDouble" ||
                         type == "$numberDecimal";
  if (is_number && spell_number(without_quotes(value))) return std::string(without_quotes(value));
  return std::nullopt;
}

}  // namespace

std::string with_plain_values(std::string_view document, bool with_ms) {
  std::string plain;
  std::size_t copied = 0;
  for (std::size_t at = 1; at < document.size();) {
    const std::string_view rest = document.substr(at);
    if (rest.starts_with("{\"$")) {
      const std::size_t length = json_extent(rest.substr(0, kLongestWrapperBytes));
      if (const auto value = plain_value(rest.substr(0, length), with_ms)) {
        plain.append(document.substr(copied, at - copied)).append(*value);
        copied = at += length;
        continue;
      }
    }
    at += rest[0] == '"' ? json_extent(rest) : 1;
  }
  return plain.append(document.substr(copied));
}

}  // namespace ashlar::tools
