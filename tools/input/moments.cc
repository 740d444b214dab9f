#include "tools/input/moments.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <cstdlib>
#include <ctime>
#include <optional>

#include "base/try.h"
#include "tools/format/units.h"

namespace ashlar::tools {
namespace {

using Moment = std::chrono::system_clock::time_point;

// The system's clock counts nanoseconds in 64 bits, from 1970 to 2262.
constexpr int kFirstYear = 1970;
constexpr int kLastYear = 2261;
constexpr uint64_t kLeastUnixSeconds = 1'000'000'000;  // 2001, or a duration of 31 years

Status no_moment(std::string_view text) {
  return Status::invalid_argument(
      fmt::format("'{}' is not a moment: write 10m (from now), '10 minutes ago', "
                  "2030-01-31T12:00:00Z, '2030-01-31 14:00:00+02:00' or @UNIX-SECONDS",
                  text));
}

Status require_utc_as_local_time(std::string_view text, bool has_time, Moment moment) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(moment);
  std::tm local{};
  tzset();
  if (localtime_r(&seconds, &local) == nullptr || local.tm_gmtoff == 0) return {};
  const auto minutes = std::abs(local.tm_gmtoff) / 60;
  const std::string whole = fmt::format("{}{}", text, has_time ? "" : "T00:00:00");
  return Status::invalid_argument(
      fmt::format("'{}' has no time zone. For local time write '{}{}{:02}:{:02}', for UTC '{}Z'",
                  text, whole, local.tm_gmtoff < 0 ? '-' : '+', minutes / 60, minutes % 60, whole));
}

// Nullopt if it does not look like a date. The server's log puts "time=" before its times.
Result<std::optional<Moment>> parse_date(std::string_view text) {
  using namespace std::chrono;
  static const RE2 kDate(
      R"((?:time=)?(\d{4})-(\d\d)-(\d\d)(?:[Tt ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?)?)"
      R"((?: ?([Zz]|UTC|GMT)| ?([+-])(\d\d)(?::?(\d\d))?)?)");
  int year_number = 0;
  unsigned month_number = 0, day_number = 0;
  std::string hour, minute, second, fraction, utc, sign, offset_hour, offset_minute;
  if (!RE2::FullMatch(std::string(text), kDate, &year_number, &month_number, &day_number, &hour,
                      &minute, &second, &fraction, &utc, &sign, &offset_hour, &offset_minute)) {
    return std::optional<Moment>();
  }
  const auto number = [](const std::string& digits) { return parse_integer(digits).value_or(0); };
  const year_month_day date{year(year_number), month(month_number), day(day_number)};
  // "2030-01-31-14" is more likely an hour than an offset.
  if (!date.ok() || number(hour) > 23 || number(minute) > 59 || number(second) > 59 ||
      number(offset_hour) > 14 || number(offset_minute) > 59 || (hour.empty() && !sign.empty())) {
    return no_moment(text);
  }
  if (year_number < kFirstYear || year_number > kLastYear) {
    return Status::invalid_argument(fmt::format(
        "'{}' is out of range: dates from {} to {} are possible", text, kFirstYear, kLastYear));
  }
  fraction.resize(9, '0');
  const minutes offset = hours(number(offset_hour)) + minutes(number(offset_minute));
  const Moment moment = sys_days(date) + hours(number(hour)) + minutes(number(minute)) +
                        seconds(number(second)) + nanoseconds(number(fraction)) +
                        (sign == "-" ? offset : -offset);
  if (utc.empty() && sign.empty())
    ASHLAR_TRY(require_utc_as_local_time(text, !hour.empty(), moment));
  return std::optional(moment);
}

// "1 hour 30 minutes" as "1h30m".
std::string with_short_units(std::string_view text) {
  static const RE2 kLongUnit(R"( ?(?:(s)ec(?:ond)?|(m)in(?:ute)?|(h)(?:ou)?r|(d)ay)s?\b ?)");
  std::string shortened(text);
  RE2::GlobalReplace(&shortened, kLongUnit, R"(\1\2\3\4)");
  return shortened;
}

}  // namespace

Result<Moment> parse_moment(std::string_view text, Moment now) {
  ASHLAR_TRY_ASSIGN(const std::optional<Moment> date, parse_date(text));
  if (date) return *date;
  constexpr std::string_view kAgo = " ago";
  const bool is_past = text.ends_with(kAgo);
  const bool is_since_1970 = !is_past && text.starts_with('@');
  const std::string duration = is_past ? with_short_units(text.substr(0, text.size() - kAgo.size()))
                                       : std::string(text.substr(is_since_1970 ? 1 : 0));
  if (!is_duration(duration) || (is_past && parse_count(duration).ok())) return no_moment(text);
  if (parse_count(text).value_or(0) >= kLeastUnixSeconds) {
    return Status::invalid_argument(
        fmt::format("{0} looks like seconds since 1970; write @{0}, or {0}s for a duration", text));
  }
  ASHLAR_TRY_ASSIGN(const std::chrono::milliseconds time, parse_duration(duration));
  // A duration is rounded to milliseconds, which could move the moment past a commit.
  static const RE2 kUnixTime(R"(@(\d{1,10})\.(\d{1,9})\d*)");
  int64_t whole = 0;
  if (std::string fraction; RE2::FullMatch(std::string(text), kUnixTime, &whole, &fraction)) {
    fraction.resize(9, '0');
    return Moment(std::chrono::seconds(whole) +
                  std::chrono::nanoseconds(parse_integer(fraction).value_or(0)));
  }
  return is_past ? now - time : (is_since_1970 ? Moment() : now) + time;
}

}  // namespace ashlar::tools
