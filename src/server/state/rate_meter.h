// The recent growth of a counter, for the instantaneous rates in INFO.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/mutex.h"
#include "server/state/client_registry.h"

namespace ashlar::redis {

// Threads: any.
class RateMeter {
 public:
  void sample(uint64_t total) {
    const Locked lock(mutex_);
    older_ = std::exchange(newer_, {steady_ns(), total});
  }
  // Since the last sample but one. A counter that was reset meanwhile counts from zero.
  double per_second(uint64_t total) const {
    const Locked lock(mutex_);
    const uint64_t growth = total >= older_.total ? total - older_.total : total;
    const double seconds = static_cast<double>(steady_ns() - older_.time_ns) / 1e9;
    return static_cast<double>(growth) / std::max(seconds, 1.0);
  }

 private:
  struct Sample {
    uint64_t time_ns;
    uint64_t total;
  };

  mutable Mutex mutex_;
  Sample older_ ASHLAR_GUARDED_BY(mutex_){steady_ns(), 0};
  Sample newer_ ASHLAR_GUARDED_BY(mutex_){steady_ns(), 0};
};

}  // namespace ashlar::redis
