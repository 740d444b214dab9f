#include "read/expiry_clock.h"

#include "base/mutants.h"

namespace ashlar {

uint64_t ExpiryClock::estimate_ms() {
  if (reported_ms_ == 0) return std::max(latest_ms_.load(), env_.wall_clock_us() / 1000);
  return advance_to(offset_ms_ + env_.monotonic_ns() / 1'000'000);
}

void ExpiryClock::follow() {
  reported_ms_ = 0;
  follows_ = !ASHLAR_MUTANT("replica-uses-own-clock");
}

void ExpiryClock::report(uint64_t primary_ms) {
  // A report may be late. If it is this far behind, the clock here was wrong instead.
  constexpr uint64_t kLongestDelayMs = 60'000;
  if (!follows_) return;
  offset_ms_ = primary_ms - env_.monotonic_ns() / 1'000'000;
  if (reported_ms_.exchange(primary_ms) == 0 || latest_ms_ > primary_ms + kLongestDelayMs) {
    latest_ms_ = primary_ms;
  }
}

void ExpiryClock::lead() {
  advance_to(reported_ms_);
  follows_ = false;
}

}  // namespace ashlar
