// Applies a group's committed entries to its replica.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "cluster/group/replica.h"

namespace ashlar::cluster {

// [RAFT-4] Each entry is one commit, which also holds the applied index and any change of the
// shape.
//
// Threads: one at a time, but any may call cancel() and has_long_work().
class Applier {
 public:
  // Creates the group that a split gives the upper slots to, from the parent's database, unless it
  // was created before. `is_leader`: the parent leads.
  using CreateChild = std::function<Status(Replica& parent, GroupId child, const ShardState& state,
                                           bool is_leader)>;
  struct Task {
    // If set, the snapshot that the replica has received is swapped in instead.
    std::optional<SlotRange> snapshot_slots;
    uint64_t last_index = 0;
    std::vector<raft::LogEntry> entries;  // all up to last_index, or none to read them from the log
    std::map<uint64_t, Members> members;  // after each entry that changes them
    // If false, the task ends before a step that is likely to wait for the disk or a lock.
    bool may_wait = false;
  };
  struct Outcome {
    Status status;
    bool is_stuck = false;  // until the replica is rebuilt
    bool has_more = false;  // for a task that may wait
    uint64_t applied_index = 0;
    uint64_t durable_index = 0;
  };

  Applier(const GroupContext& context, Replica* replica, CreateChild create_child);

  // Also suspends the replica's leadership after a failure, and resumes it after a success.
  Outcome run(const Task& task);
  void cancel() { is_cancelled_ = true; }
  // The running task's time depends on the size of the shard.
  bool has_long_work() const { return has_long_work_; }

 private:
  // These two return false if they have stopped instead of waiting.
  Result<bool> work(const Task& task);
  Result<bool> apply(const raft::LogEntry& entry, const Task& task);
  bool is_short(const raft::LogEntry& entry, const EntryData& data) const;
  Status change_shape(const EntryData& data, ShardState* state);
  Status split(const EntryData& data, ShardState* state);
  Status write(const EntryData& data, ShardState* state);
  Status begin_term();
  Status reopen(const SlotRange& slots, bool swaps_in_snapshot);
  bool resume();

  const GroupContext& context_;
  Replica& replica_;
  const CreateChild create_child_;
  std::atomic<bool> is_cancelled_{false};
  std::atomic<bool> has_long_work_{false};
  ShardState state_;
  uint64_t durable_index_;
  uint64_t unsynced_bytes_ = 0;
};

}  // namespace ashlar::cluster
