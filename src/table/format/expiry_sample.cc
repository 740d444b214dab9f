#include "table/format/expiry_sample.h"

#include <algorithm>

namespace ashlar {

void ExpirySample::add(uint64_t expires_at_ms, uint64_t bytes) {
  bytes_ += bytes;
  while (drawn_ < bytes_) {
    expiries_[count_++] = expires_at_ms;
    if (count_ == kMostStretches) join_stretches();
    drawn_ = count_ * stretch_bytes_ + random_() % stretch_bytes_;
  }
}

void ExpirySample::join_stretches() {
  count_ /= 2;
  for (std::size_t i = 0; i < count_; ++i) expiries_[i] = expiries_[2 * i + random_() % 2];
  stretch_bytes_ *= 2;
}

uint64_t ExpirySample::moment_of(uint64_t bytes) const {
  if (count_ == 0 || bytes > bytes_) return 0;
  auto sorted = expiries_;
  std::sort(sorted.begin(), sorted.begin() + count_);
  return sorted[std::min<uint64_t>(bytes / stretch_bytes_, count_ - 1)];
}

}  // namespace ashlar
