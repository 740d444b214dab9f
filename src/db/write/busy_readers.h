// Which threads do little else than read.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "base/sharded_counter.h"

namespace ashlar {

// Threads: any; look() one at a time.
class BusyReaders {
 public:
  // `processors` that all threads of the process share.
  explicit BusyReaders(unsigned processors) : processors_(processors) {}

  // Compares what each thread has read with the last look; does nothing if that was a moment ago.
  void look(const ShardedCounter& gets, const ShardedCounter& ranges, uint64_t now_ns);

  // From now on no reader counts as busy. Not at the same time as look().
  void ignore();

  // Whether a writer and what flushes and merges behind it take processors from other threads than
  // the calling one, which read all the time. Costs a nanosecond or two.
  bool lack_processors() const {
    const uint32_t busy = busy_.load(std::memory_order_relaxed);
    return busy != 0 && others_lack_processors(busy);
  }

 private:
  bool others_lack_processors(uint32_t busy) const;

  const unsigned processors_;
  std::atomic<uint32_t> busy_{0};  // a bit for each shard of the counter
  std::array<uint64_t, ShardedCounter::kShards> seen_{};
  uint64_t seen_ns_ = 0;
  bool is_ignored_ = false;
};

}  // namespace ashlar
