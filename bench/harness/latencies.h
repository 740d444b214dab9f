// How long calls took.
#pragma once

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <vector>

#include "harness/clock.h"

namespace kvb {

// A histogram with 32 buckets for each power of two, which are 3 % wide at most. Threads: one.
class Latencies {
 public:
  void add(uint64_t ticks) {
    ++buckets_[bucket_of(ticks)];
    ++count_;
    longest_ticks_ = std::max(longest_ticks_, ticks);
  }
  void add(const Latencies& other) {
    for (std::size_t i = 0; i < buckets_.size(); ++i) buckets_[i] += other.buckets_[i];
    count_ += other.count_;
    longest_ticks_ = std::max(longest_ticks_, other.longest_ticks_);
  }

  uint64_t count() const { return count_; }
  double longest_ns() const { return longest_ticks_ * tick_ns(); }
  // What this share of the calls took at most; 0 without any.
  double quantile_ns(double share) const {
    if (count_ == 0) return 0;
    const auto quicker = static_cast<uint64_t>(share * (count_ - 1));
    std::size_t bucket = 0;
    for (uint64_t seen = buckets_[0]; seen <= quicker; seen += buckets_[bucket]) ++bucket;
    return std::min(middle_of(bucket) * tick_ns(), longest_ns());
  }

 private:
  static constexpr int kStepBits = 5;
  static constexpr std::size_t kSteps = 1 << kStepBits;

  static std::size_t bucket_of(uint64_t ticks) {
    if (ticks < kSteps) return ticks;
    const auto shift = std::bit_width(ticks) - 1 - kStepBits;
    return shift * kSteps + (ticks >> shift);
  }
  static double middle_of(std::size_t bucket) {
    if (bucket < kSteps) return bucket;
    return std::ldexp(kSteps + bucket % kSteps + 0.5, bucket / kSteps - 1);
  }

  std::vector<uint64_t> buckets_ = std::vector<uint64_t>(64 * kSteps);
  uint64_t count_ = 0;
  uint64_t longest_ticks_ = 0;
};

}  // namespace kvb
