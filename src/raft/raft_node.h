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

namespace ashlar::raft {

// The state of a state machine, as Raft sees it.
struct Applied {
  uint64_t index = 0;
  uint64_t term = 0;
  Members members;
};

struct OutgoingMessage {
  ReplicaId to = 0;
  bool is_from_leader = false;  // it may be sent before the entries are on disk
  bool is_snapshot = false;     // the caller has to send one
  std::string_view bytes;
};

// What the caller has to do, in this order: write the state and the entries, install the snapshot,
// send the messages, call advance(), and apply entries.
struct Ready {
  ReplicaId leader = 0;  // 0: unknown
  uint64_t term = 0;
  ReplicaId vote = 0;
  uint64_t commit = 0;
  bool is_transferring = false;
  uint64_t snapshot_index = 0;  // 0: none
  uint64_t last_to_apply = 0;   // 0: none
  std::vector<LogEntry> entries;
  std::vector<OutgoingMessage> messages;
  std::vector<std::pair<uint64_t, std::string_view>> reads;  // index and context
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

  struct Parts {
    const BridgeLibrary& bridge;
    const LogStore& store;
    GroupId group;
    const GroupLog& log;
    std::function<Applied()> applied;
  };

  explicit RaftNode(Parts parts);
  ~RaftNode();
  RaftNode(const RaftNode&) = delete;
  RaftNode& operator=(const RaftNode&) = delete;

  // The library has found one of its invariants violated, or the log unreadable.
  const Status& failure() const { return failure_; }

  void tick(bool may_campaign) { call(ASHLAR_RAFT_TICK, may_campaign ? 0 : 1); }
  void campaign() { call(ASHLAR_RAFT_CAMPAIGN); }
  void step(ReplicaId sender, std::string_view message, bool may_campaign) {
    call(ASHLAR_RAFT_STEP, sender, may_campaign ? 0 : 1, message);
  }
  void step_snapshot(ReplicaId sender, uint64_t sender_term, const Applied& state);
  // These return false if nothing was appended. A change of members may also be ignored silently.
  bool propose(std::string_view data) { return call(ASHLAR_RAFT_PROPOSE, 0, 0, data); }
  bool add_learner(ReplicaId id) { return call(ASHLAR_RAFT_ADD_LEARNER, id); }
  bool promote(ReplicaId id) { return call(ASHLAR_RAFT_PROMOTE, id); }
  bool remove(ReplicaId id) { return call(ASHLAR_RAFT_REMOVE, id); }
  void transfer(ReplicaId to) { call(ASHLAR_RAFT_TRANSFER, to); }
  void read_index(std::string_view context) { call(ASHLAR_RAFT_READ_INDEX, 0, 0, context); }
  void report_unreachable(ReplicaId id) { call(ASHLAR_RAFT_UNREACHABLE, id); }
  void report_snapshot(ReplicaId to, bool has_arrived) {
    call(ASHLAR_RAFT_SNAPSHOT_SENT, to, has_arrived ? 1 : 0);
  }
  std::vector<MemberProgress> progress();

  // Nullopt if there is nothing to do. Its views last until advance(), which must be the next call.
  std::optional<Ready> ready();
  // Returns the changes of members among the entries to apply, each with its index.
  std::vector<std::pair<uint64_t, Members>> advance();

 private:
  bool call(int what, uint64_t a = 0, uint64_t b = 0, std::string_view bytes = {});
  ashlar_raft_host callbacks();
  ashlar_raft_bytes read_entries(uint64_t from, uint64_t to, uint64_t most_bytes) noexcept;

  const Parts parts_;
  std::string answer_;  // of the last callback
  std::string output_;  // of the last call
  uintptr_t handle_ = 0;
  Status failure_;
};

}  // namespace ashlar::raft
