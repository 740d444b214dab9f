#include "read/expiry_clock.h"

#include "base/mutants.h"

namespace ashlar {

uint64_t ExpiryClock::estimate_ms() {
  const int64_t offset_us = offset_us_;
  if (offset_us == kNoOffset) return std::max(latest_ms_.load(), env_.wall_clock_us() / 1000);
  return advance_to((static_cast<uint64_t>(offset_us) + env_.monotonic_ns() / 1000) / 1000);
}

void ExpiryClock::follow() {
  led_until_ms_ = latest_ms_.load();
  reported_ms_ = 0;
  offset_us_ = kNoOffset;
  follows_ = !ASHLAR_MUTANT("replica-uses-own-clock");
}

void ExpiryClock::publish_to(std::atomic<uint64_t>* place) {
  published_ = place;
  uint64_t unset = 0;
  place->compare_exchange_strong(unset, expired_until_ms_);
}

void ExpiryClock::follow_holder(std::function<void(uint64_t)> listener) {
  follows_ = is_guest_ = true;
  listener_ = std::move(listener);
}

void ExpiryClock::raise_floor(uint64_t time_ms) {
  advance_to(time_ms);
  uint64_t floor = expired_until_ms();
  while (floor < time_ms && !expired_until_ms_.compare_exchange_weak(floor, time_ms)) {
  }
}

void ExpiryClock::report(uint64_t primary_ms) {
  // A report may be late. If it is this far behind, the clock here was wrong instead.
  constexpr uint64_t kLongestDelayMs = 60'000;
  if (!follows_) return;
  set_offset(static_cast<int64_t>(primary_ms * 1000 - env_.monotonic_ns() / 1000));
  if (reported_ms_.exchange(primary_ms) == 0 || latest_ms_ > primary_ms + kLongestDelayMs) {
    rewind(primary_ms);
  }
}

void ExpiryClock::lead() {
  advance_to(reported_ms_);
  follows_ = false;
}

void ExpiryClock::rewind_from(SequenceNumber sequence, uint64_t time_ms) {
  rewound_from_ms_ = latest_ms_.load();
  rewound_sequence_ = sequence;
  rewind(time_ms);
}

void ExpiryClock::settle(uint64_t time_ms) {
  advance_to(time_ms);
  reported_ms_ = time_ms;
}

}  // namespace ashlar
