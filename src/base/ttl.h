// Which times to live the library's calls take.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "ashlar/status.h"

namespace ashlar {

// Refuses a negative one, and one that is within two years of the time since 1970.
inline Status check_ttl(std::chrono::milliseconds ttl, uint64_t now_ms) {
  constexpr std::chrono::years kMargin{2};
  constexpr std::chrono::years kEarliestTimestamp{50};  // a test's clock may start at zero
  if (ttl.count() < 0)
    return Status::invalid_argument("ttl is negative: " + std::to_string(ttl.count()) + " ms");
  const std::chrono::milliseconds now(static_cast<int64_t>(now_ms));
  if (ttl < kEarliestTimestamp || std::chrono::abs(ttl - now) > kMargin) return {};
  return Status::invalid_argument(
      "the ttl looks like a timestamp; give the time left, or give the timestamp to expire");
}

}  // namespace ashlar
