// The samples of one scrape.
#pragma once

#include <prometheus/metric_family.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/core/latency_histogram.h"

namespace ashlar::web {

// A copy of one or more LatencyHistograms.
struct Durations {
  void add(const redis::LatencyHistogram& histogram, uint64_t nanoseconds);

  std::array<uint64_t, redis::LatencyHistogram::kBuckets> counts{};
  uint64_t total_ns = 0;
};

// The server keeps its own counters, so a scrape builds the metric families directly instead of
// keeping a registry. Names are given without the prefix "ashlar_", and must outlive the set.
//
// Threads: one at a time.
class MetricSet {
 public:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  template <typename Number>
  void gauge(std::string_view name, const Number& value, std::string_view help,
             Labels labels = {}) {
    add(name, help, prometheus::MetricType::Gauge, std::move(labels)).gauge.value =
        static_cast<double>(value);
  }
  template <typename Number>
  void counter(std::string_view name, const Number& value, std::string_view help,
               Labels labels = {}) {
    add(name, help, prometheus::MetricType::Counter, std::move(labels)).counter.value =
        static_cast<double>(value);
  }
  // Each of its buckets covers `buckets_per_bound` of those of the LatencyHistogram.
  void histogram(std::string_view name, const Durations& durations, std::string_view help,
                 Labels labels = {}, std::size_t buckets_per_bound = 1);

  // Later samples get the label `shard`, unless this is empty.
  void set_shard(std::string shard) { shard_ = std::move(shard); }

  // In Prometheus's text format.
  std::string text() const;

 private:
  prometheus::ClientMetric& add(std::string_view name, std::string_view help,
                                prometheus::MetricType type, Labels labels);

  std::vector<prometheus::MetricFamily> families_;
  std::map<std::string_view, std::size_t> positions_;  // in families_, by name
  std::string shard_;
};

constexpr double seconds_of(uint64_t count, double per_second) {
  return static_cast<double>(count) / per_second;
}

}  // namespace ashlar::web
