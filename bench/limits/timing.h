// How a limit is timed and told.
#pragma once

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string_view>

#include "harness/clock.h"

namespace kvb {

// Keeps the compiler from leaving out what led to it.
inline void use(uint64_t result) {
  asm volatile("" : : "r"(result) : "memory");
}

// Calls `call` with each number below `count`.
template <typename Call>
double mean_ns(std::size_t count, const Call& call) {
  const double start_s = now_s();
  for (std::size_t i = 0; i < count; ++i) call(i);
  return (now_s() - start_s) * 1e9 / count;
}

// The least of three.
template <typename Call>
double best_mean_ns(std::size_t count, const Call& call) {
  return std::min({mean_ns(count, call), mean_ns(count, call), mean_ns(count, call)});
}

inline void print_limit(std::string_view what, double figure, std::string_view unit) {
  fmt::print("{:58} {:12.2f} {}\n", what, figure, unit);
  std::fflush(stdout);
}

}  // namespace kvb
