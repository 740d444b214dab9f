// Two clocks: seconds for workloads, and ticks, which are cheap enough to time every call.
#pragma once

#include <chrono>
#include <cstdint>

namespace kvb {

// CLOCK_MONOTONIC.
inline double now_s() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

inline uint64_t now_ticks() {
#if defined(__x86_64__)
  return __builtin_ia32_rdtsc();
#else
  return std::chrono::steady_clock::now().time_since_epoch().count();
#endif
}

// The length of a tick. The first call takes 50 ms to measure it.
inline double tick_ns() {
  static const double length_ns = [] {
    const double start_s = now_s();
    const uint64_t start_ticks = now_ticks();
    while (now_s() - start_s < 0.05) continue;
    return (now_s() - start_s) * 1e9 / (now_ticks() - start_ticks);
  }();
  return length_ns;
}

inline uint64_t ticks_of(double seconds) {
  return static_cast<uint64_t>(seconds * 1e9 / tick_ns());
}

}  // namespace kvb
