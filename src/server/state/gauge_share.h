// One owner's contribution to a gauge that many add to.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

namespace ashlar::redis {

// Ownership: the gauge must outlive it.
// Threads:   one at a time.
class GaugeShare {
 public:
  explicit GaugeShare(std::atomic<uint64_t>* gauge) : gauge_(*gauge) {}
  ~GaugeShare() { set(0); }
  GaugeShare(const GaugeShare&) = delete;
  GaugeShare& operator=(const GaugeShare&) = delete;

  void set(uint64_t value) {
    if (value != value_) gauge_ += value - std::exchange(value_, value);
  }

 private:
  std::atomic<uint64_t>& gauge_;
  uint64_t value_ = 0;
};

}  // namespace ashlar::redis
