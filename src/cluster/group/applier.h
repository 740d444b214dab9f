// Applies a group's committed entries to its replica.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "cluster/group/replica.h"

namespace ashlar::cluster {

// It has a thread, since a commit may wait for a flush, and reads the entries from the log.
//
// [RAFT-4] Each entry is one commit, which also holds the applied index and any change of the
// shape.
//
// Threads: any.
class Applier {
 public:
  // Creates the group that a split gives the upper slots to, from the parent's database, unless it
  // was created before. `is_leader`: the parent leads.
  using CreateChild = std::function<Status(Replica& parent, GroupId child, const ShardState& state,
                                           bool is_leader)>;

  Applier(const NodeContext& context, Replica* replica, CreateChild create_child);
  ~Applier() { stop(); }
  void stop();

  // The entries up to `index` are committed, and in the log. `changes` are those of members.
  void commit_to(uint64_t index, std::vector<std::pair<uint64_t, Members>> changes);
  // Swaps in the snapshot that the replica has received, in place of any entries not yet applied.
  void install(const SlotRange& slots, std::function<void(Status)> done);
  // Calls back once that entry is applied; with false if it will not be soon.
  void when_applied(uint64_t index, Replica::ReadCallback callback);
  // The log is needed only after this entry, even after a power failure.
  uint64_t durable_index() const { return durable_index_; }

 private:
  struct Installation {
    SlotRange slots;
    std::function<void(Status)> done;
  };

  void work();
  Status apply(const raft::LogEntry& entry);
  Status change_state(const raft::LogEntry& entry, const EntryData& data, ShardState* state);
  Status split(const EntryData& data, ShardState* state);
  Status write(const EntryData& data, const ShardState& state);
  Status begin_term();
  Status reopen(const SlotRange& slots, bool swaps_in_snapshot);
  Status sync_if_due(std::size_t bytes);
  void release_readers(bool has_failed);

  const NodeContext& context_;
  Replica& replica_;
  const CreateChild create_child_;
  std::atomic<uint64_t> durable_index_;
  std::atomic<bool> is_stopping_{false};

  // The thread's.
  ShardState state_;
  uint64_t unsynced_bytes_ = 0;

  Mutex mutex_;
  std::condition_variable has_work_;
  uint64_t applied_ ASHLAR_GUARDED_BY(mutex_);
  uint64_t committed_ ASHLAR_GUARDED_BY(mutex_);
  bool is_failing_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::map<uint64_t, Members> member_changes_ ASHLAR_GUARDED_BY(mutex_);
  std::optional<Installation> installation_ ASHLAR_GUARDED_BY(mutex_);
  std::multimap<uint64_t, Replica::ReadCallback> readers_ ASHLAR_GUARDED_BY(mutex_);

  std::thread thread_;
};

}  // namespace ashlar::cluster
