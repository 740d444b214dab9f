// How long commands take, in buckets.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace ashlar::redis {

// Each bucket's bound is twice the one before, from about 1 µs to about 17 s. The last has none.
//
// Threads: any.
class LatencyHistogram {
 public:
  static constexpr std::size_t kBuckets = 26;
  // The bucket has the durations below this, and not below the bound of the one before.
  static constexpr uint64_t bound_ns(std::size_t bucket) { return uint64_t{1024} << bucket; }

  void add(uint64_t duration_ns, uint64_t count = 1) {
    const std::size_t bucket = std::bit_width(duration_ns / bound_ns(0));
    counts_[std::min(bucket, kBuckets - 1)].fetch_add(count, std::memory_order_relaxed);
  }
  uint64_t count(std::size_t bucket) const {
    return counts_[bucket].load(std::memory_order_relaxed);
  }
  void clear() {
    for (std::atomic<uint64_t>& count : counts_) count = 0;
  }

 private:
  std::array<std::atomic<uint64_t>, kBuckets> counts_{};
};

}  // namespace ashlar::redis
