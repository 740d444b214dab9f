#include "web/metrics_set.h"

#include <prometheus/text_serializer.h>

#include <limits>

namespace ashlar::web {

void Durations::add(const redis::LatencyHistogram& histogram, uint64_t nanoseconds) {
  for (std::size_t bucket = 0; bucket < counts.size(); ++bucket)
    counts[bucket] += histogram.count(bucket);
  total_ns += nanoseconds;
}

prometheus::ClientMetric& MetricSet::add(std::string_view name, std::string_view help,
                                         prometheus::MetricType type, Labels labels) {
  const auto [position, is_new] = positions_.try_emplace(name, families_.size());
  if (is_new) families_.push_back({"ashlar_" + std::string(name), std::string(help), type, {}});
  prometheus::ClientMetric& metric = families_[position->second].metric.emplace_back();
  metric.label = std::move(labels);
  if (!shard_.empty()) metric.label.push_back({"shard", shard_});
  return metric;
}

void MetricSet::histogram(std::string_view name, const Durations& durations, std::string_view help,
                          Labels labels, std::size_t buckets_per_bound) {
  auto& out = add(name, help, prometheus::MetricType::Histogram, std::move(labels)).histogram;
  out.sample_sum = seconds_of(durations.total_ns, 1e9);
  const std::size_t last = durations.counts.size() - 1;
  for (std::size_t bucket = 0; bucket < last; ++bucket) {
    out.sample_count += durations.counts[bucket];
    if (bucket % buckets_per_bound != 0) continue;
    const double bound = seconds_of(redis::LatencyHistogram::bound_ns(bucket), 1e9);
    out.bucket.push_back({out.sample_count, bound});
  }
  out.sample_count += durations.counts[last];
  out.bucket.push_back({out.sample_count, std::numeric_limits<double>::infinity()});
}

std::string MetricSet::text() const {
  return prometheus::TextSerializer().Serialize(families_);
}

}  // namespace ashlar::web
