// The time by which entries expire.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "env/env.h"

namespace ashlar {

// The wall clock, except that it never goes back: [TTL-1] a key that was once reported as expired
// in this process stays so, whatever the wall clock does.
//
// [TTL-3] A replica goes by its primary's clock. Its compactions drop only what had expired at a
//         time that the primary has reported, so that a wrong clock here destroys nothing.
//
// Threads: any.
class ExpiryClock {
 public:
  explicit ExpiryClock(Env& env) : env_(env) {}

  uint64_t now_ms() {
    if (follows_.load(std::memory_order_relaxed)) [[unlikely]]
      return estimate_ms();
    return advance_to(env_.wall_clock_us() / 1000);
  }
  // The time by which compactions may drop entries.
  uint64_t settled_ms() { return follows_ ? reported_ms_.load() : now_ms(); }

  bool follows() const { return follows_; }
  // Until the first report, reads go by the wall clock and compactions drop nothing.
  void follow();
  // The primary's time, as of the commits that have been applied. From one thread at a time.
  void report(uint64_t primary_ms);
  // Back to the wall clock, but not to before the last report.
  void lead();
  // Of a follower: the latest time by which it may have dropped entries, as a primary too.
  uint64_t dropped_until_ms() const { return std::max(led_until_ms_.load(), reported_ms_.load()); }

  // The two halves of report(), for a cluster's replica. Reads go by the monotonic clock plus the
  // offset, but by no less than the settled time.
  void set_offset(int64_t offset_us) { offset_us_ = offset_us; }
  void settle(uint64_t time_ms);
  // Forgets all times after this one. The caller answers for [TTL-1].
  void rewind(uint64_t time_ms) { latest_ms_ = time_ms; }

 private:
  static constexpr int64_t kNoOffset = INT64_MIN;

  uint64_t advance_to(uint64_t now) {
    uint64_t latest = latest_ms_.load(std::memory_order_relaxed);
    while (latest < now && !latest_ms_.compare_exchange_weak(latest, now)) {
    }
    return std::max(latest, now);
  }
  uint64_t estimate_ms();

  Env& env_;
  std::atomic<uint64_t> latest_ms_{0};
  std::atomic<bool> follows_{false};
  std::atomic<uint64_t> reported_ms_{0};  // 0: none yet
  std::atomic<uint64_t> led_until_ms_{0};
  std::atomic<int64_t> offset_us_{kNoOffset};  // of the primary's clock from the monotonic one
};

}  // namespace ashlar
