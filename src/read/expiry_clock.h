// The time by which entries expire.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/entry.h"
#include "env/env.h"

namespace ashlar {

// The wall clock, except that it never goes back by itself: [TTL-1] a key that was once reported as
// expired stays so, whatever the wall clock does. db/clock_rewind.h sets it back.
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
  // For a reader at that sequence, who may not see the deletions of the last rewind_from().
  uint64_t now_ms_at(SequenceNumber visible) {
    const uint64_t now = now_ms();
    return visible < rewound_sequence_ ? std::max(now, rewound_from_ms_.load()) : now;
  }
  // The last result of now_ms(), without a look at the wall clock.
  uint64_t latest_ms() const { return latest_ms_; }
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
  // As rewind(), for the readers at `sequence` and later ones.
  void rewind_from(SequenceNumber sequence, uint64_t time_ms);
  // Returns the clock's time, which is now at least `now`.
  uint64_t advance_to(uint64_t now) {
    uint64_t latest = latest_ms_.load(std::memory_order_acquire);
    while (latest < now && !latest_ms_.compare_exchange_weak(latest, now)) {
    }
    return std::max(latest, now);
  }

  // Whether any entry may have a deadline. A collection counts, because hash fields have their own.
  bool has_deadlines() const { return has_deadlines_.load(std::memory_order_relaxed); }
  void note_deadline() {
    if (!has_deadlines()) has_deadlines_ = true;
  }

  // The latest deadline that a read or a compaction has treated as passed; 0 if there is none.
  uint64_t expired_until_ms() const { return expired_until_ms_.load(std::memory_order_acquire); }
  void set_expired_until(uint64_t time_ms) {
    if (std::atomic<uint64_t>* const published = published_) *published = time_ms;
    expired_until_ms_ = time_ms;
  }
  // From now on other processes find that deadline there.
  void publish_to(std::atomic<uint64_t>* place);
  // For such a process. Its time is the wall clock's, but at least that of raise_floor(). Later
  // deadlines go to the listener, which is to tell the holder, and to raise the floor.
  void follow_holder(std::function<void(uint64_t)> listener);
  void raise_floor(uint64_t time_ms);
  // To be called with the expiry field of an entry that is not live, before anything depends on
  // that. Unless the clock follows, a later deadline goes to the listener, which is to set it.
  void note_expired(uint64_t expiry) const {
    if (deadline_of(expiry) > expired_until_ms() && (!follows() || is_guest_) && listener_)
        [[unlikely]]
      listener_(deadline_of(expiry));
  }
  void on_expired(std::function<void(uint64_t)> listener) { listener_ = std::move(listener); }

 private:
  static constexpr int64_t kNoOffset = INT64_MIN;

  uint64_t estimate_ms();

  Env& env_;
  std::atomic<uint64_t> latest_ms_{0};
  std::atomic<bool> follows_{false};
  std::atomic<bool> has_deadlines_{false};
  std::atomic<uint64_t> expired_until_ms_{0};
  std::atomic<std::atomic<uint64_t>*> published_{nullptr};
  std::function<void(uint64_t)> listener_;
  bool is_guest_ = false;
  std::atomic<SequenceNumber> rewound_sequence_{0};
  std::atomic<uint64_t> rewound_from_ms_{0};
  std::atomic<uint64_t> reported_ms_{0};  // 0: none yet
  std::atomic<uint64_t> led_until_ms_{0};
  std::atomic<int64_t> offset_us_{kNoOffset};  // of the primary's clock from the monotonic one
};

}  // namespace ashlar
