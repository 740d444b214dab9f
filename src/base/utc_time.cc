#include "base/utc_time.h"

#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>

namespace ashlar {

std::string utc_text(int64_t us, int decimals) {
  const std::chrono::microseconds time(us);
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  const std::time_t whole = seconds.count();
  std::tm parts{};
  ::gmtime_r(&whole, &parts);  // cannot fail: the year of any such time fits an int
  std::array<char, 96> text{};
  const int length =
      std::snprintf(text.data(), text.size(), "%04d-%02d-%02dT%02d:%02d:%02d.%06d",
                    parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday, parts.tm_hour,
                    parts.tm_min, parts.tm_sec, static_cast<int>((time - seconds).count()));
  const int dropped = decimals == 0 ? 7 : 6 - decimals;
  return std::string(text.data(), static_cast<std::size_t>(length - dropped)) + 'Z';
}

}  // namespace ashlar
