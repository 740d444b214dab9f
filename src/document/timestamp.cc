#include "document/timestamp.h"

#include <chrono>

#include "base/utc_time.h"

namespace ashlar {
namespace {

constexpr int64_t kFirstMsOfYear0 = -62'167'219'200'000;
constexpr int64_t kFirstMsOfYear10000 = 253'402'300'800'000;

// Reads the fields of a timestamp from left to right.
class TimestampReader {
 public:
  explicit TimestampReader(std::string_view text) : rest_(text) {}

  std::optional<int64_t> read(bool drops_microseconds) {
    const int year = number(4, "-");
    const auto month = static_cast<unsigned>(number(2, "-"));
    const auto day = static_cast<unsigned>(number(2, "T "));
    const auto date = std::chrono::year(year) / std::chrono::month(month) / std::chrono::day(day);
    int64_t minutes = number(2, ":", 24) * int64_t{60};
    minutes += number(2, ":", 59);
    int64_t ms = number(2, "", 60) * int64_t{1000};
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

  int number(int digits, std::string_view separators, int maximum = 9999) {
    int value = 0;
    for (; digits > 0 && has_digit(); --digits, rest_.remove_prefix(1)) {
      value = value * 10 + (rest_[0] - '0');
    }
    if (digits > 0 || value > maximum || (!separators.empty() && !take(separators)))
      is_valid_ = false;
    return value;
  }

  int offset_minutes() {
    if (take("Z")) return 0;
    const int sign = rest_.starts_with('-') ? -1 : 1;
    if (!take("+-")) is_valid_ = false;
    const int hours = number(2, "", 23);
    take(":");
    return sign * (hours * 60 + number(2, "", 59));
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

}  // namespace

std::optional<int64_t> read_timestamp(std::string_view text, bool drops_microseconds) {
  return TimestampReader(text).read(drops_microseconds);
}

std::optional<std::string> timestamp_text(int64_t ms) {
  if (ms < kFirstMsOfYear0 || ms >= kFirstMsOfYear10000) return std::nullopt;
  return utc_text(ms * 1000, 3);
}

}  // namespace ashlar
