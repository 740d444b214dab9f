// The time of the majority of the nodes, as one node estimates it.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "cluster/group/node_log.h"
#include "cluster/model/topology.h"
#include "env/env.h"

namespace ashlar::cluster {

// Every clock is represented by its offset from this node's monotonic clock, in microseconds.
//
// [CLOCK-1] Cluster time runs with the monotonic clock. It is stepped only after the wall clocks of
//           a majority have been ahead of it, or behind it, for kUpdatesBeforeStep updates. A wrong
//           minority, a jump of the wall clock here and a late report therefore never move it.
//
// Threads: any.
class ClusterClock {
 public:
  // A node whose wall clock is further from cluster time avoids leading.
  static constexpr int64_t kToleranceUs = 1'000'000;
  static constexpr int kUpdatesBeforeStep = 20;

  ClusterClock(Env& env, NodeLog log);

  // `wall_ms` is the wall clock of another node, from a report that has just arrived.
  void note_report(NodeId from, uint64_t wall_ms);
  // A time from a replica's log. After a restart it decides between clocks that have no majority.
  void note_logged_time(uint64_t time_ms);
  // The node calls this at every tick.
  void update(const Topology& topology);

  // False until the node has compared clocks. Until then cluster time is its own wall clock.
  bool is_known() const { return is_known_; }
  // Whether a majority has agreed on the time since this node started.
  bool is_confirmed() const { return is_confirmed_; }
  int64_t offset_us() const { return offset_us_; }
  uint64_t now_ms() const { return static_cast<uint64_t>(monotonic_us() + offset_us_) / 1000; }

  // How far this node's wall clock is ahead of cluster time; negative if it is behind.
  int64_t error_ms() const { return error_ms_; }
  bool is_off() const { return is_off_; }
  // For NodeReport::problem. Empty unless is_off().
  std::string problem() const;

 private:
  struct Sample {
    int64_t offset_us = 0;
    int64_t taken_us = 0;
  };
  // A majority of the clocks is not before `earliest_us`, and a majority not after `latest_us`.
  struct Bounds {
    int64_t earliest_us = 0;
    int64_t latest_us = 0;
  };

  int64_t monotonic_us() const { return static_cast<int64_t>(env_.monotonic_ns() / 1000); }
  int64_t own_offset_us() const;
  static std::optional<Bounds> bounds_of(const std::vector<int64_t>& sorted_offsets,
                                         const Topology& topology);
  void establish(const std::vector<int64_t>& offsets, const std::optional<Bounds>& bounds,
                 int64_t own_us) ASHLAR_REQUIRES(mutex_);
  void follow(const Bounds& bounds, int64_t own_us) ASHLAR_REQUIRES(mutex_);
  void note_error(int64_t error_us) ASHLAR_REQUIRES(mutex_);

  Env& env_;
  const NodeLog log_;
  std::atomic<int64_t> offset_us_;
  std::atomic<int64_t> error_ms_{0};
  std::atomic<bool> is_known_{false};
  std::atomic<bool> is_confirmed_{false};
  std::atomic<bool> is_off_{false};

  mutable Mutex mutex_;
  std::map<NodeId, Sample> samples_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t logged_ms_ ASHLAR_GUARDED_BY(mutex_) = 0;
  // Consecutive updates that asked for a step: positive for forward, negative for backward.
  int dissent_ ASHLAR_GUARDED_BY(mutex_) = 0;
  int undecided_updates_ ASHLAR_GUARDED_BY(mutex_) = 0;
  int64_t described_error_us_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::string problem_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
