// Makes the expiry of a replica's keys follow from its Raft log.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "cluster/group/cluster_clock.h"
#include "replication/commit_transfer.h"

namespace ashlar::cluster {

// The leader stamps every commit with its time. The log's time is the last applied stamp.
//
// [CLOCK-2] Flushes, compactions and purges drop only what had expired at the log's time, on the
//           leader too. Reads go by cluster time, but never by less than the log's time. So no
//           reader can tell which replica has dropped what.
// [CLOCK-3] The log's time goes back only with a rewind entry, which the leader proposes after the
//           clocks of a majority were set back. Its commit deletes the keys that would return.
//
// Threads: any, but prepare() and applied() on one at a time. The caller keeps the engine open.
class ShardClock {
 public:
  explicit ShardClock(ClusterClock& cluster) : cluster_(cluster) {}

  // The replica's database was opened or replaced.
  void open(Engine& engine, const ShardState& state);
  // Passes cluster time on to the engine. The time of a replica that `serves` does not go back.
  void tick(Engine& engine, bool serves);

  // --- The leader, with the commit turn ---
  static uint64_t stamp_us(const Engine& engine) { return engine.now_ms() * 1000; }
  // Whether the log's time has to go back, or to advance although nobody writes.
  bool is_entry_due(const Engine& engine) const;
  // The operations of a commit that does so.
  std::string make_entry(const Engine& engine) const;

  // --- Applying a commit ---
  // Whether prepare() will read the whole database.
  static bool is_slow_to_apply(std::string_view operations);
  // `copy` has the entry's operations and no others. Sets state->time_ms.
  Status prepare(Engine& engine, replication::CommitCopy* copy, ShardState* state);
  void applied(Engine& engine, const ShardState& state);

 private:
  bool must_rewind(const Engine& engine) const;
  Status delete_returning_keys(Engine& engine, uint64_t from_ms, uint64_t to_ms, Commit* commit);
  void note_deadlines(const Commit& commit);

  ClusterClock& cluster_;
  // From prepare() to applied().
  bool is_rewinding_ = false;
  std::vector<std::string> returning_keys_;

  mutable Mutex mutex_;
  uint64_t log_ms_ ASHLAR_GUARDED_BY(mutex_) = 0;
  uint64_t applied_ns_ ASHLAR_GUARDED_BY(mutex_) = 0;  // monotonic
  // Of the keys that were set since the log's time last passed all deadlines.
  uint64_t first_deadline_ms_ ASHLAR_GUARDED_BY(mutex_) = UINT64_MAX;
  uint64_t last_deadline_ms_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

}  // namespace ashlar::cluster
