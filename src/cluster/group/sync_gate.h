// Holds back what a group may reveal only once its log is on disk.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "raft/raft_node.h"

namespace ashlar::cluster {

// Raft goes on while the log is being written, so that a slow write delays no heartbeat or read.
//
// [RAFT-6] No message leaves before the term and vote that preceded it are on disk, and no
//          acknowledgement before the entries are.
// [RAFT-7] The library counts a leader's own entries before they are on disk. So a commit index is
//          applied, or sent, only once the log here is on disk up to it.
//
// Threads: the state machine's.
class SyncGate {
 public:
  explicit SyncGate(uint64_t last_index) : durable_index_(last_index) {}

  // The entries from `index` on are about to be replaced.
  void note_overwrite(uint64_t index);
  // Batch `number` has changes of the group, after which its log ends at `last_index`.
  void note_staged(uint64_t number, uint64_t last_index, bool changes_vote);
  void note_commit(uint64_t index);
  // Takes the message if it has to wait.
  bool hold(raft::OutgoingMessage* outgoing);
  // The batches up to `number` are on disk. Returns the messages that waited for them.
  std::vector<raft::OutgoingMessage> release(uint64_t number);

  bool is_idle() const { return unsynced_.empty(); }
  bool has_unsynced_vote() const;
  uint64_t durable_index() const { return durable_index_; }
  const uint64_t& commit() const { return commit_; }

 private:
  struct Unsynced {
    uint64_t number = 0;
    uint64_t last_index = 0;
    uint64_t commit = 0;
    bool changes_vote = false;
    std::vector<raft::OutgoingMessage> held{};
  };

  std::deque<Unsynced> unsynced_;
  uint64_t durable_index_;
  uint64_t commit_ = 0;
};

}  // namespace ashlar::cluster
