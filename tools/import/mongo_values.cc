#include "tools/import/mongo_values.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/base64.h"
#include "document/json_number.h"
#include "tools/io/json_text.h"
#include "tools/io/text.h"
#include "tools/io/units.h"

namespace ashlar::tools {
namespace {

// Bounds the work for each of many nested objects. A $numberDecimal has at most 34 digits.
constexpr std::size_t kLongestWrapperBytes = 256;
constexpr int64_t kFirstMsOfYear0 = -62'167'219'200'000;
constexpr int64_t kFirstMsOfYear10000 = 253'402'300'800'000;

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
  if (ms < kFirstMsOfYear0 || ms >= kFirstMsOfYear10000) return std::nullopt;
  const std::chrono::sys_time<std::chrono::milliseconds> time{std::chrono::milliseconds(ms)};
  const auto midnight = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day day(midnight);
  const std::chrono::hh_mm_ss clock(time - midnight);
  const auto fraction = clock.subseconds().count();
  return fmt::format("\"{:04}-{:02}-{:02}T{:02}:{:02}:{:02}{}Z\"", static_cast<int>(day.year()),
                     static_cast<unsigned>(day.month()), static_cast<unsigned>(day.day()),
                     clock.hours().count(), clock.minutes().count(), clock.seconds().count(),
                     fraction == 0 && !with_ms ? "" : fmt::format(".{:03}", fraction));
}

// Reads the fields of a timestamp from left to right.
class TimestampReader {
 public:
  explicit TimestampReader(std::string_view text) : rest_(text) {}

  // Milliseconds since 1970 of "2024-01-12T09:30:00.5+01:00", whose offset may be Z or +0100.
  std::optional<int64_t> read(bool drops_microseconds) {
    const int year = number(4, "-");
    const auto month = static_cast<unsigned>(number(2, "-"));
    const auto day = static_cast<unsigned>(number(2, "T "));
    const auto date = std::chrono::year(year) / std::chrono::month(month) / std::chrono::day(day);
    int64_t minutes = number(2, ":") * int64_t{60};
    minutes += number(2, ":");
    int64_t ms = number(2, "") * int64_t{1000};
    if (take(".")) {
      for (int64_t scale = 100; scale > 0 && has_digit(); scale /= 10) ms += number(1, "") * scale;
      while (drops_microseconds && has_digit()) rest_.remove_prefix(1);
    }
    minutes -= offset_minutes();
    if (!is_valid_ || !rest_.empty() || !date.ok()) return std::nullopt;
    const int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
    return (days * 24 * 60 + minutes) * 60'000 + ms;
  }

 private:
  bool has_digit() const { return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; }

  bool take(std::string_view one_of) {
    if (rest_.empty() || one_of.find(rest_[0]) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }

  int number(int digits, std::string_view separators) {
    int value = 0;
    for (; digits > 0 && has_digit(); --digits, rest_.remove_prefix(1)) {
      value = value * 10 + (rest_[0] - '0');
    }
    if (digits > 0 || (!separators.empty() && !take(separators))) is_valid_ = false;
    return value;
  }

  int offset_minutes() {
    if (take("Z")) return 0;
    const int sign = rest_.starts_with('-') ? -1 : 1;
    if (!take("+-")) is_valid_ = false;
    const int hours = number(2, "");
    take(":");
    return sign * (hours * 60 + number(2, ""));
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

std::optional<std::string> plain_date(std::string_view value, bool with_ms) {
  if (value.starts_with('"')) {
    const auto ms = TimestampReader(without_quotes(value)).read(with_ms);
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
  if (type == "$date") return plain_date(value, with_ms);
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
