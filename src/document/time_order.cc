#include "document/time_order.h"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

namespace ashlar {
namespace {

constexpr std::string_view kStandardShape = "0000-00-00T00:00:00.000Z";
constexpr std::size_t kDateLength = 10;
constexpr int kMinutesPerDay = 24 * 60;
// The years 0 to 9999, in days since 1970.
constexpr int kFirstDay = -719'528;
constexpr int kEndDay = 2'932'897;

void put_digits(std::size_t end, unsigned number, std::string* text) {
  for (; number > 0; number /= 10) (*text)[--end] = static_cast<char>('0' + number % 10);
}

// Overwrites the zeros of the date with which `text` starts.
void put_date(int day, std::string* text) {
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(day))};
  put_digits(4, static_cast<unsigned>(static_cast<int>(date.year())), text);
  put_digits(7, static_cast<unsigned>(date.month()), text);
  put_digits(kDateLength, static_cast<unsigned>(date.day()), text);
}

std::string date_of_day(int day) {
  std::string text(kStandardShape.substr(0, kDateLength));
  put_date(day, &text);
  return text;
}

// The first day whose date is not below the start of `text`, or kEndDay.
int day_at(std::string_view text) {
  const auto days = std::views::iota(kFirstDay, kEndDay);
  const auto found = std::ranges::partition_point(
      days, [&](int day) { return date_of_day(day) < text.substr(0, kDateLength); });
  return found == days.end() ? kEndDay : *found;
}

// Reads a time from left to right. After a mismatch it goes on, and the result is discarded.
class TimeReader {
 public:
  explicit TimeReader(std::string_view text) : rest_(text) {}

  std::optional<std::string> standard_form() {
    const std::chrono::year year(number(4, 9999));
    const std::chrono::month month(static_cast<unsigned>(number_after("-", 12)));
    const std::chrono::day day(static_cast<unsigned>(number_after("-", 31)));
    int minute = number_after("Tt ", 23) * 60;
    minute += number_after(":", 59);
    const bool has_seconds = take(":");
    const int second = has_seconds ? number(2, 60) : 0;  // 60 is a leap second
    const std::string_view fraction = has_seconds && take(".") ? decimals() : "";
    minute += kMinutesPerDay - offset_minutes();  // counted from the day before
    const bool has_zone_name = rest_.starts_with('[') && rest_.find(']') == rest_.size() - 1;
    const auto date = year / month / day;
    if (!is_valid_ || !date.ok() || !(rest_.empty() || has_zone_name)) return std::nullopt;
    const auto days = static_cast<int>(std::chrono::sys_days(date).time_since_epoch().count());
    const int utc_day = days - 1 + minute / kMinutesPerDay;
    if (utc_day < kFirstDay || utc_day >= kEndDay) return std::nullopt;

    std::string text(kStandardShape);
    put_date(utc_day, &text);
    put_digits(13, static_cast<unsigned>(minute % kMinutesPerDay / 60), &text);
    put_digits(16, static_cast<unsigned>(minute % 60), &text);
    put_digits(19, static_cast<unsigned>(second), &text);
    const std::size_t copied = fraction.copy(&text[20], 3);
    text.append(fraction.substr(copied));
    return text;
  }

 private:
  bool has_digit() const { return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; }

  bool take(std::string_view one_of) {
    if (rest_.empty() || !one_of.contains(rest_.front())) return false;
    rest_.remove_prefix(1);
    return true;
  }

  int number(int digits, int maximum) {
    int value = 0;
    for (; digits > 0 && has_digit(); --digits, rest_.remove_prefix(1))
      value = value * 10 + (rest_.front() - '0');
    is_valid_ &= digits == 0 && value <= maximum;
    return value;
  }

  int number_after(std::string_view separators, int maximum) {
    is_valid_ &= take(separators);
    return number(2, maximum);
  }

  // Without trailing zeros.
  std::string_view decimals() {
    const std::string_view all = rest_;
    is_valid_ &= has_digit();
    while (has_digit()) rest_.remove_prefix(1);
    const std::string_view digits = all.substr(0, all.size() - rest_.size());
    return digits.substr(0, digits.find_last_not_of('0') + 1);
  }

  int offset_minutes() {
    take(" ");
    if (take("Zz")) return 0;
    if (take("Uu")) {
      is_valid_ &= take("Tt") && take("Cc");
      return 0;
    }
    const int sign = rest_.starts_with('-') ? -1 : 1;
    const int hours = number_after("+-", 23);
    return sign * (hours * 60 + (take(":") || has_digit() ? number(2, 59) : 0));
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

// Such a text is its own standard form, whether it is a time or not.
bool has_standard_shape(std::string_view text) {
  return text.size() >= kStandardShape.size() && text[10] == 'T' && text[19] == '.' &&
         text[22] != ' ' && text[23] == 'Z' && !text.ends_with(']');
}

template <typename Predicate>
bool has_string(const JsonValue& value, const Predicate& predicate) {
  if (value.is_string()) return may_be_time(value.as_text()) && predicate(value.as_text());
  const auto is_in = [&](const JsonValue& part) { return has_string(part, predicate); };
  if (value.is_array()) return std::ranges::any_of(value.as_array(), is_in);
  return value.is_object() &&
         std::ranges::any_of(value.as_object(), is_in, &JsonValue::Member::value);
}

}  // namespace

std::optional<std::string> restated_time(std::string_view text) {
  if (!may_be_time(text) || has_standard_shape(text)) return std::nullopt;
  return TimeReader(text).standard_form();
}

bool has_time(const JsonValue& value) {
  return has_string(value, [](std::string_view text) {
    if (has_standard_shape(text)) text = text.substr(0, kStandardShape.size());
    return TimeReader(text).standard_form().has_value();
  });
}

bool has_nonstandard_time(const JsonValue& value) {
  return has_string(value, [](std::string_view text) { return restated_time(text).has_value(); });
}

JsonValue with_standard_times(JsonValue value) {
  if (value.is_string()) {
    if (auto time = restated_time(value.as_text())) return JsonValue::string(*std::move(time));
  } else if (value.is_array()) {
    for (JsonValue& element : value.as_array()) element = with_standard_times(std::move(element));
  } else if (value.is_object()) {
    for (auto& member : value.as_object())
      member.value = with_standard_times(std::move(member.value));
  }
  return value;
}

bool may_separate_times(const JsonValue& bound) {
  if (bound.is_array()) return !bound.as_array().empty();
  if (bound.is_object()) return !bound.as_object().empty();
  return bound.is_string() && bound.as_text() >= "0" && bound.as_text() < ":";
}

std::string lowest_form_from(std::string_view text) {
  const int day = day_at(text) - 1;  // an offset is less than a day
  return day < kFirstDay ? "0" : date_of_day(day);
}

std::string highest_form_to(std::string_view text) {
  const int day = day_at(text) + 2;
  return day < kEndDay ? date_of_day(day) : ":";  // the character after the digits
}

}  // namespace ashlar
