#include "cluster/group/cluster_clock.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/mutants.h"

namespace ashlar::cluster {
namespace {

// Shorter than kUpdatesBeforeStep ticks, so that no step rests on one old report.
constexpr int64_t kClockSampleLifetimeUs = 1'500'000;
// Smaller differences are taken for the delay of reports.
constexpr int64_t kClockNoiseUs = 50'000;

std::string describe_clock_error(int64_t error_us) {
  return "its clock is " + std::to_string((std::abs(error_us) + 500'000) / 1'000'000) + " s " +
         (error_us > 0 ? "ahead of" : "behind") + " the cluster's";
}

}  // namespace

ClusterClock::ClusterClock(Env& env, NodeLog log)
    : env_(env), log_(std::move(log)), offset_us_(own_offset_us()) {}

// A preemption between the two readings makes the offset too small, so the larger of two counts.
int64_t ClusterClock::own_offset_us() const {
  const auto measure = [this] {
    const auto wall_us = static_cast<int64_t>(env_.wall_clock_us());
    return wall_us - monotonic_us();
  };
  const int64_t first_us = measure();
  return std::max(first_us, measure());
}

void ClusterClock::note_report(NodeId from, uint64_t wall_ms) {
  const int64_t now_us = monotonic_us();
  const Locked lock(mutex_);
  samples_[from] = {static_cast<int64_t>(wall_ms * 1000) - now_us, now_us};
}

void ClusterClock::note_logged_time(uint64_t time_ms) {
  const Locked lock(mutex_);
  logged_ms_ = std::max(logged_ms_, time_ms);
}

std::string ClusterClock::problem() const {
  const Locked lock(mutex_);
  return problem_;
}

std::optional<ClusterClock::Bounds> ClusterClock::bounds_of(
    const std::vector<int64_t>& sorted_offsets, const Topology& topology) {
  const auto nodes =
      static_cast<std::size_t>(std::ranges::count_if(topology.nodes, [](const auto& node) {
        return node.second.is_listed && node.second.entry.state != NodeState::kRemoved;
      }));
  const std::size_t heard = sorted_offsets.size();
  const std::size_t majority = std::max(nodes, heard) / 2 + 1;
  if (nodes == 0 || heard < majority) return std::nullopt;
  return Bounds{sorted_offsets[heard - majority], sorted_offsets[majority - 1]};
}

void ClusterClock::update(const Topology& topology) {
  const int64_t own_us = own_offset_us();
  const int64_t oldest_us = monotonic_us() - kClockSampleLifetimeUs;
  const Locked lock(mutex_);
  std::erase_if(samples_, [&](const auto& sample) { return sample.second.taken_us < oldest_us; });
  std::vector<int64_t> offsets{own_us};
  for (const auto& [node, sample] : samples_) offsets.push_back(sample.offset_us);
  std::ranges::sort(offsets);
  const std::optional<Bounds> bounds = bounds_of(offsets, topology);
  if (!is_confirmed_) {
    establish(offsets, bounds, own_us);
  } else if (bounds) {
    follow(*bounds, own_us);
  } else {
    dissent_ = 0;
  }
  if (ASHLAR_MUTANT("node-uses-own-clock")) offset_us_ = own_us;
  note_error(own_us - offset_us_);
}

// Without a majority the node waits for further reports. Then it takes the clock nearest to its
// log's time, since a shard that has a quorum must not stay down. That choice is repeated as the
// logs advance, until a majority agrees.
void ClusterClock::establish(const std::vector<int64_t>& offsets,
                             const std::optional<Bounds>& bounds, int64_t own_us) {
  undecided_updates_ =
      offsets.size() > 1 ? std::min(undecided_updates_ + 1, kUpdatesBeforeStep) : 0;
  const bool is_agreed = bounds && bounds->latest_us - bounds->earliest_us <= kToleranceUs;
  if (!is_agreed && undecided_updates_ < kUpdatesBeforeStep) {
    if (!is_known_) offset_us_ = own_us;
    return;
  }
  const int64_t logged_us = static_cast<int64_t>(logged_ms_ * 1000) - monotonic_us();
  const auto distance = [&](int64_t offset_us) { return std::abs(offset_us - logged_us); };
  int64_t chosen_us = is_agreed ? own_us : std::ranges::min(offsets, {}, distance);
  if (bounds) chosen_us = std::clamp(chosen_us, bounds->earliest_us, bounds->latest_us);
  offset_us_ = std::abs(chosen_us - own_us) <= kClockNoiseUs ? own_us : chosen_us;
  is_known_ = true;
  is_confirmed_ = is_agreed;
}

// [CLOCK-1]
void ClusterClock::follow(const Bounds& bounds, int64_t own_us) {
  const auto step_from = [&](int64_t offset_us) {
    return std::clamp(offset_us, bounds.earliest_us, bounds.latest_us) - offset_us;
  };
  const int64_t step_us = step_from(offset_us_);
  if (std::abs(step_us) <= kClockNoiseUs) {
    dissent_ = 0;
  } else {
    dissent_ = step_us > 0 ? std::max(dissent_, 0) + 1 : std::min(dissent_, 0) - 1;
  }
  if (std::abs(dissent_) >= kUpdatesBeforeStep) {
    dissent_ = 0;
    offset_us_ += step_us;
    if (std::abs(step_us) > kToleranceUs) {
      log_(LogLevel::kWarning, "the clocks of most nodes have jumped",
           "by " + std::to_string(step_us / 1000) + " ms");
    }
  }
  // The clock here is the only one that is read without delay.
  if (std::abs(own_us - offset_us_) <= 2 * kClockNoiseUs &&
      std::abs(step_from(own_us)) <= kClockNoiseUs) {
    offset_us_ = own_us;
  }
}

// The verdict and its text change with hysteresis, since each change moves leaders or is broadcast.
void ClusterClock::note_error(int64_t error_us) {
  error_ms_ = error_us / 1000;
  const bool is_off = std::abs(error_us) > (is_off_ ? kToleranceUs * 3 / 4 : kToleranceUs);
  const bool is_as_described = !is_off || std::abs(error_us - described_error_us_) < kToleranceUs;
  if (is_off_.exchange(is_off) == is_off && is_as_described) return;
  described_error_us_ = error_us;
  problem_ = is_off ? describe_clock_error(error_us) : std::string();
  if (is_off) {
    log_(LogLevel::kError, "the clock is wrong; this node leads only where no other can", problem_);
  } else {
    log_(LogLevel::kInfo, "the clock agrees with the cluster's again",
         "within " + std::to_string(std::abs(error_us) / 1000) + " ms");
  }
}

}  // namespace ashlar::cluster
