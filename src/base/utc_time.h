// Times as RFC 3339 text in UTC.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <string>

namespace ashlar {

// The time `us` microseconds after 1970, with 0 to 6 decimals of a second, rounded down:
// "2030-01-31T12:00:00Z" or "2030-01-31T12:00:00.500Z". Years after 9999 have more digits.
std::string utc_text(int64_t us, int decimals = 0);

// For the wall clock's times, which are unsigned.
std::string utc_text(std::unsigned_integral auto us, int decimals = 0) {
  return utc_text(static_cast<int64_t>(std::min<uint64_t>(us, INT64_MAX)), decimals);
}

}  // namespace ashlar
