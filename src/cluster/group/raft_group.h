// One replica's part in the state machine: it carries out what etcd's raft asks for.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "cluster/group/append_stream.h"
#include "cluster/group/apply_queue.h"
#include "cluster/group/cut_marks.h"
#include "cluster/group/log_queue.h"
#include "cluster/group/read_rounds.h"
#include "cluster/group/sync_gate.h"

namespace ashlar::cluster {

enum class MemberChange : unsigned char { kAdd, kPromote, kRemove, kTransfer };

// How well a node or a replica can lead, from best to worst.
enum class Fitness : unsigned char {
  kFit,
  kReluctant,  // leads only if no other member can
  kUnfit,      // hands over, and never campaigns
  kDown,       // cannot write its log, so it neither serves nor answers
};

// raft_group.cc has replication, and raft_group_roles.cc has elections, handovers and membership.
//
// Ownership: may be destroyed once it is stopped and idle, or when no job runs any more.
// Threads:   the state machine's.
class RaftGroup {
 public:
  // Is given the group, or null if that is gone.
  using Task = std::function<void(RaftGroup* group)>;
  // Is given whether an installation has begun and not finished.
  using SnapshotDone = std::function<void(bool is_in_use)>;
  struct Parts {
    const GroupContext& context;
    const raft::BridgeLibrary& bridge;
    GroupDriver& driver;
    LogQueue& log_queue;
    const Fitness& node_fitness;
    std::function<PeerFlow&(NodeId)> flow_to;
    std::function<void()> touch;  // asks for advance()
  };
  struct Opened {
    std::shared_ptr<Replica> replica;
    raft::GroupLog log;
    Applier::CreateChild create_child;
    bool is_usable = false;  // the database is open, and fits the log
    bool is_eager = false;   // campaigns without waiting for a timeout, until its first election
  };

  RaftGroup(Parts parts, Opened opened);

  const Replica& replica() const { return *replica_; }
  ReplicaReport report();
  // Why the replica cannot lead; ok otherwise.
  Status problem() const;
  bool awaits_log() const { return !gate_.is_idle(); }
  bool is_idle() const { return !awaits_log() && !applies_.is_busy(); }

  // --- Events. advance() must follow. ---
  void tick();
  void step(const raft::Message& message);
  // `done` is called once the received folder is installed, or not needed.
  void offer_snapshot(const Envelope& envelope, const ShardState& state, SnapshotDone done);
  void snapshot_sent(ReplicaId to, bool has_arrived);
  void take_proposal();
  void take_mark(Request request, Respond respond) {
    marks_.take(std::move(request), std::move(respond), parts_.context.env.monotonic_ns());
  }
  void confirm_lead(Replica::ReadCallback callback);
  // `target` is a node for kAdd, and a replica otherwise. It only begins the change, and only if
  // the members are still those of `members_index`. Errors are those of commands.
  Status change_members(MemberChange change, uint64_t target, uint64_t members_index);
  // A leader that is not fit asks the voter that has most of the log to take over.
  void hand_over();
  // Writes the group's record again, which measures the disk.
  void probe_disk();
  // The group takes no further part, and ends whatever waits for it.
  void stop();

  // Returns when it has to be called again; UINT64_MAX for after the next event.
  uint64_t advance(uint64_t now_ns);

 private:
  bool is_running() const { return node_ != nullptr && !is_installing_; }
  bool leads() const { return is_running() && leader_ == replica_->id; }

  void carry_out(raft::RaftNode::Output ready);
  void take(raft::Ready& ready);
  void stage(const raft::Ready& ready);
  void note_staged(bool changes_vote);
  void send(raft::OutgoingMessage& outgoing);
  AppendStream& stream_to(ReplicaId member);
  void end_installation(raft::Ready ready, const Status& installed);
  void evict_entries();
  void truncate_log();
  void send_snapshot(ReplicaId to);
  void admit_entries(uint64_t bytes);
  void relieve_full_disks();

  Fitness fitness() const;
  void note_role(const raft::Ready& ready);
  void grant();
  bool has_fit_rival() const;
  void tick_election();
  void restart_election_timer();
  bool has_caught_up(const raft::MemberProgress& member) const;
  bool has_pending_change() const;
  ReplicaId choose_successor();

  const Parts parts_;
  const std::shared_ptr<Replica> replica_;
  raft::GroupLog log_;
  SyncGate gate_;
  ApplyQueue applies_;
  CutMarks marks_{replica_.get()};
  ReadRounds reads_;
  std::unique_ptr<raft::RaftNode> node_;  // null if the replica takes no part

  std::map<ReplicaId, std::shared_ptr<AppendStream>> streams_;  // while it leads
  uint64_t announced_commit_ = 0;
  std::set<ReplicaId> unreachable_;  // since advance()
  Status read_failure_;              // of the log
  std::set<ReplicaId> snapshot_receivers_;
  bool is_installing_ = false;
  SnapshotDone snapshot_done_;
  uint64_t refused_bytes_ = 0;   // of the entries that the disk has no room for
  uint64_t earlier_commit_ = 0;  // at the last call of relieve_full_disks()

  ReplicaId leader_ = 0;
  uint64_t term_;
  uint64_t eager_term_;  // it is eager while this is its term
  uint64_t granted_term_ = 0;
  bool is_transferring_ = false;
  bool is_removed_ = false;   // by a committed change of members
  uint64_t quiet_ticks_ = 0;  // since it has heard a leader, voted or campaigned
  uint64_t election_ticks_ = 0;
  uint64_t ticks_ = 0;
  uint64_t handover_tick_ = 0;  // of the last attempt in this term; 0 for none
};

}  // namespace ashlar::cluster
