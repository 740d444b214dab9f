// One member of a Raft group: etcd's RawNode, which does no I/O and has no clock.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/bridge_library.h"
#include "raft/log_store.h"
#include "raft/message.h"

namespace ashlar::raft {

// The state of a state machine, as Raft sees it.
struct Applied {
  uint64_t index = 0;
  uint64_t term = 0;
  Members members;
};

struct OutgoingMessage {
  Message message;  // without entries
  uint64_t entry_count = 0;
};

// The effects of one input. The caller's log must have the snapshot and the entries before the next
// input. The library takes them for durable at once, so the caller must hold back the messages and
// the commit index that depend on them until they are.
struct Ready {
  ReplicaId leader = 0;  // 0: unknown
  uint64_t term = 0;
  ReplicaId vote = 0;
  uint64_t commit = 0;
  bool is_transferring = false;
  uint64_t snapshot_index = 0;  // 0: none
  std::vector<LogEntry> entries{};
  std::vector<OutgoingMessage> messages{};
  std::vector<std::pair<uint64_t, std::string>> reads{};       // index and context
  std::vector<std::pair<uint64_t, Members>> member_changes{};  // committed; with their indexes
  bool has_more = false;                                       // proceed() returns it
};

struct MemberProgress {
  ReplicaId id = 0;
  uint64_t last_index = 0;
  bool is_replicating = false;
};

// After failure() is not ok, every call does nothing.
//
// Threads: one at a time; best the one of BridgeLibrary::run_on_go_thread().
class RaftNode {
 public:
  static constexpr int kElectionTicks = 8;  // and up to twice as many
  static constexpr int kHeartbeatTicks = 2;

  // Nullopt if the input had no effect.
  using Output = std::optional<Ready>;
  struct Parts {
    const BridgeLibrary& bridge;
    const GroupLog& log;
    std::function<Applied()> applied;
  };

  explicit RaftNode(Parts parts);
  ~RaftNode();
  RaftNode(const RaftNode&) = delete;
  RaftNode& operator=(const RaftNode&) = delete;

  // The library has found one of its invariants violated.
  const Status& failure() const { return failure_; }

  // Also takes the effects of the committed entries that the log had at the start.
  Output proceed() { return input(ASHLAR_RAFT_CONTINUE); }
  // Never starts an election.
  Output tick() { return input(ASHLAR_RAFT_TICK); }
  Output campaign() { return input(ASHLAR_RAFT_CAMPAIGN); }
  Output step(const Message& message);
  Output step_snapshot(ReplicaId sender, uint64_t sender_term, const Applied& state);
  // The entry must have the leader's term. Nullopt if it was not appended.
  Output propose(const LogEntry& entry);
  Output add_learner(ReplicaId id) { return input(ASHLAR_RAFT_ADD_LEARNER, id); }
  Output promote(ReplicaId id) { return input(ASHLAR_RAFT_PROMOTE, id); }
  Output remove(ReplicaId id) { return input(ASHLAR_RAFT_REMOVE, id); }
  Output transfer(ReplicaId to) { return input(ASHLAR_RAFT_TRANSFER, to); }
  Output read_index(std::string_view context) {
    return input(ASHLAR_RAFT_READ_INDEX, 0, 0, context);
  }
  Output report_unreachable(ReplicaId id) { return input(ASHLAR_RAFT_UNREACHABLE, id); }
  Output report_snapshot(ReplicaId to, bool has_arrived) {
    return input(ASHLAR_RAFT_SNAPSHOT_SENT, to, has_arrived ? 1 : 0);
  }
  std::vector<MemberProgress> progress();

 private:
  Output input(int what, uint64_t a = 0, uint64_t b = 0, std::string_view bytes = {});
  void call(int what, uint64_t a = 0, uint64_t b = 0, std::string_view bytes = {});
  ashlar_raft_host callbacks();
  ashlar_raft_bytes read_entries(uint64_t from, uint64_t to, uint64_t most_bytes) noexcept;

  const Parts parts_;
  std::string stepped_;  // the last message
  std::string answer_;   // of the last callback
  std::string output_;   // of the last call
  uintptr_t handle_ = 0;
  Status failure_;
};

}  // namespace ashlar::raft
