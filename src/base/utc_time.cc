#include "base/utc_time.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <iterator>

namespace ashlar {

std::string utc_text(int64_t us, int decimals) {
  const std::chrono::sys_time time{std::chrono::microseconds(us)};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  // std::chrono::year ends at 32767, but the calendar repeats.
  constexpr std::chrono::days k400Years{146'097};
  const int64_t cycles = day.time_since_epoch() / k400Years;
  const std::chrono::year_month_day date(day - cycles * k400Years);
  const std::chrono::hh_mm_ss clock(time - day);
  char text[48];
  char* end = text;
  // snprintf() would take longer than the rest of writing a document.
  const auto append = [&end](int64_t number, std::ptrdiff_t width, char separator) {
    char digits[8];
    char* const last = std::to_chars(digits, std::end(digits), number).ptr;
    end = std::copy(digits, last, std::fill_n(end, width - (last - digits), '0'));
    *end++ = separator;
  };
  append(static_cast<int>(date.year()) + 400 * cycles, 4, '-');
  append(static_cast<unsigned>(date.month()), 2, '-');
  append(static_cast<unsigned>(date.day()), 2, 'T');
  append(clock.hours().count(), 2, ':');
  append(clock.minutes().count(), 2, ':');
  append(clock.seconds().count(), 2, '.');
  append(clock.subseconds().count(), 6, 'Z');
  end -= decimals == 0 ? 7 : 6 - decimals;
  end[-1] = 'Z';
  return {text, end};
}

}  // namespace ashlar
