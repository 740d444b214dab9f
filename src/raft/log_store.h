// The Raft logs of all groups of a node, in one Ashlar database, so that a round needs one sync.
//
//   FF FF 06 group 'e' index     an entry: term (8), type (1), data
//   FF FF 06 group 'r'           the group's LogRecord, as varints
//
// The group has 4 bytes and the index 8, both big-endian.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "raft/log_entry.h"
#include "raft/members.h"

namespace ashlar {
class Engine;
}

namespace ashlar::raft {

struct LogRecord {
  ReplicaId replica = 0;
  // It was removed from the group. The record stays, so that a late message cannot revive it.
  bool is_removed = false;
  uint64_t term = 0;
  ReplicaId vote = 0;
  uint64_t commit = 0;
  // Of the entry before the first one in the log.
  uint64_t base_index = 0;
  uint64_t base_term = 0;
};

// Changes that are written together.
class LogBatch {
 public:
  void put_record(GroupId group, const LogRecord& record);
  void put_entry(GroupId group, const LogEntry& entry);
  // The entries in [from, to).
  void remove_entries(GroupId group, uint64_t from, uint64_t to);
  bool empty() const { return changes_.empty(); }
  // Of the entries.
  uint64_t bytes() const { return bytes_; }

 private:
  friend class LogStore;
  struct Change {
    std::string key;
    std::string value;  // of a removal: the end
    bool removes = false;
    LogEntry entry{};  // if it has an owner, it is the value
  };

  std::vector<Change> changes_;
  uint64_t bytes_ = 0;
};

// Threads: any. Each group is written by one thread at a time.
class LogStore {
 public:
  explicit LogStore(Engine& engine) : engine_(engine) {}

  Engine& engine() const { return engine_; }

  // Durably, and leaves the batch empty. After an error it may be written again.
  Status write(LogBatch* batch);

  Result<std::optional<LogRecord>> record(GroupId group) const;
  // The groups that have a record.
  Result<std::vector<GroupId>> groups() const;
  // The entry has an owner, and must be gone before the engine. kCorruption if it is missing.
  Result<LogEntry> entry(GroupId group, uint64_t index) const;
  // Calls visit() for the group's entries from `first` on, in order.
  Status scan(GroupId group, uint64_t first,
              const std::function<Status(const LogEntry&)>& visit) const;

 private:
  Engine& engine_;
};

// What a group's log holds, with the data of only the newest entries and of changes of members. Its
// changes go to a batch, and show here before that is written.
//
// Threads: one at a time.
class GroupLog {
 public:
  GroupLog(GroupId group, const LogRecord& record) : group_(group), record_(record) {}
  Status load(const LogStore& store);

  const LogRecord& record() const { return record_; }
  uint64_t first_index() const { return record_.base_index + 1; }
  uint64_t last_index() const { return record_.base_index + slots_.size(); }
  // For an index from first_index() - 1 to last_index().
  uint64_t term_of(uint64_t index) const;
  // The weight of the entries from `index` on: their bytes, but at least 512 for each.
  uint64_t bytes_from(uint64_t index) const;
  // The first index from which on the entries weigh at most so much.
  uint64_t first_within(uint64_t bytes) const;
  uint64_t weight_of(uint64_t index) const { return bytes_from(index) - bytes_from(index + 1); }
  // The data of the entries that change members, by their index.
  const std::map<uint64_t, std::string>& member_changes() const { return member_changes_; }

  // The entries from this index on are in memory.
  uint64_t first_cached() const { return last_index() + 1 - cache_.size(); }
  // For an index from first_cached() to last_index().
  const LogEntry& cached(uint64_t index) const { return cache_[index - first_cached()]; }
  // Drops the entries up to `index` from memory. They must have been written.
  void evict(uint64_t index);

  // Replaces the entries from its index on.
  void append(const LogEntry& entry, LogBatch* batch);
  void set_state(uint64_t term, ReplicaId vote, uint64_t commit, LogBatch* batch);
  // Removes the entries up to `index`, which the log has.
  void truncate(uint64_t index, LogBatch* batch);
  // Removes all entries; the next one follows this index and term.
  void restart_after(uint64_t index, uint64_t term, LogBatch* batch);

 private:
  struct Slot {
    uint64_t term = 0;
    uint64_t bytes_before = 0;
  };

  void add_slot(const LogEntry& entry);

  const GroupId group_;
  LogRecord record_;
  std::deque<Slot> slots_;
  std::deque<LogEntry> cache_;
  std::map<uint64_t, std::string> member_changes_;
  uint64_t bytes_ = 0;  // of all entries so far, truncated ones included
};

}  // namespace ashlar::raft
