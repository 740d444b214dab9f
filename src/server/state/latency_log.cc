#include "server/state/latency_log.h"

#include <algorithm>
#include <ctime>

namespace ashlar::redis {

void LatencyLog::add(std::string_view event, uint64_t duration_ns, uint64_t threshold_ms) {
  if (threshold_ms == 0 || duration_ns / 1'000'000 < threshold_ms) return;
  const Sample sample{std::time(nullptr), static_cast<int64_t>(duration_ns / 1'000'000)};
  const Locked lock(mutex_);
  Series& series = events_[event];
  if (series.samples.empty() || series.samples.back().time_s != sample.time_s) {
    series.samples.push_back(sample);
  }
  int64_t& newest_ms = series.samples.back().duration_ms;
  newest_ms = std::max(newest_ms, sample.duration_ms);
  series.longest_ms = std::max(series.longest_ms, sample.duration_ms);
  if (series.samples.size() > kSamplesPerEvent) series.samples.pop_front();
}

LatencyLog::Events LatencyLog::events() const {
  const Locked lock(mutex_);
  return events_;
}

bool LatencyLog::erase(std::string_view event) {
  const Locked lock(mutex_);
  return events_.erase(event) > 0;
}

}  // namespace ashlar::redis
