// The recent events that took at least latency-monitor-threshold, for LATENCY.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string_view>

#include "base/mutex.h"

namespace ashlar::redis {

// Threads: any.
class LatencyLog {
 public:
  static constexpr std::size_t kSamplesPerEvent = 160;

  // The longest duration of one second.
  struct Sample {
    int64_t time_s = 0;
    int64_t duration_ms = 0;
  };
  struct Series {
    std::deque<Sample> samples;  // oldest first; never empty
    int64_t longest_ms = 0;      // also of the samples that were dropped
  };
  using Events = std::map<std::string_view, Series>;

  // `event` is a literal. Does nothing below the threshold, or if that is 0.
  void add(std::string_view event, uint64_t duration_ns, uint64_t threshold_ms);
  Events events() const;
  // False if it has no samples.
  bool erase(std::string_view event);

 private:
  mutable Mutex mutex_;
  Events events_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::redis
