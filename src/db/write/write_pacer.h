// Slows writers down smoothly, so that they never have to stop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "env/env.h"

namespace ashlar {

// Each byte written costs a delay that grows with what the background has still to do. Delays are
// saved up and slept in slices of a few milliseconds.
//
// Threads: any.
class WritePacer {
 public:
  // `tell` is called by a writer who has slept, without a lock: once a second at most, with the
  // microseconds that writers have waited since the last call. May be empty.
  explicit WritePacer(Env& env, std::function<void(uint64_t waited_us)> tell = {})
      : env_(env), tell_(std::move(tell)) {}

  // Tells how far behind the background is: memtables waiting to be flushed, and how many more runs
  // than two distributions take wait to be distributed; and how fast the last flush was, in bytes a
  // second. `free_share`: of the memtable that is written to.
  void set_debt(int waiting_memtables, int excess_runs, uint64_t flush_bytes_per_second,
                double free_share = 1);

  // Sleeps if what is about to be written makes it due. `readers_wait`: for a processor, because of
  // writers; these pay then for what the background does for them, too
  // (decisions/0023-writers-leave-readers-their-processor.md). Not to be called with a lock
  // held. Returns the microseconds slept, 12,000 at most.
  uint64_t pace(uint64_t bytes, uint64_t records, bool readers_wait);

  // Whether pace() with this argument may sleep.
  bool may_sleep(bool readers_wait) const {
    return readers_wait || picoseconds_per_byte_.load(std::memory_order_relaxed) != 0;
  }

  // Counts a wait that pacing could not prevent.
  void add_wait_us(uint64_t microseconds) {
    slept_us_.fetch_add(microseconds, std::memory_order_relaxed);
  }

  uint64_t slept_us() const { return slept_us_.load(std::memory_order_relaxed); }

 private:
  void tell_now_and_then();

  Env& env_;
  const std::function<void(uint64_t)> tell_;
  std::atomic<uint64_t> picoseconds_per_byte_{0};
  std::atomic<uint64_t> owed_ns_{0};
  std::atomic<uint64_t> sleepers_{0};
  std::atomic<uint64_t> last_slice_ns_{0};  // when it was due
  std::atomic<uint64_t> slept_us_{0};
  std::atomic<uint64_t> told_us_{0};       // of those
  std::atomic<uint64_t> next_told_ns_{0};  // not before
};

}  // namespace ashlar
