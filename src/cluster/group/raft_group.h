// One replica's part in the Raft loop: it carries out what etcd's raft asks for.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

#include "cluster/group/applier.h"
#include "cluster/group/read_rounds.h"
#include "cluster/link/envelope.h"
#include "cluster/link/transport.h"
#include "raft/raft_node.h"

namespace ashlar::cluster {

enum class MemberChange : unsigned char { kAdd, kPromote, kRemove, kTransfer };

// Threads: the Raft loop.
class RaftGroup {
 public:
  // Its calls run in the loop, with the group, or with null if that is gone.
  using Task = std::function<void(RaftGroup* group)>;
  // Is given whether an installation has begun and not finished.
  using SnapshotDone = std::function<void(bool is_in_use)>;
  struct Parts {
    const NodeContext& context;
    const raft::BridgeLibrary& bridge;
    Transport& transport;
    raft::LogBatch& batch;  // of the present round
    std::function<void(Task)> post;
    // Ends in snapshot_sent().
    std::function<void(const std::shared_ptr<Replica>&, const Envelope&)> send_snapshot;
  };

  // `applier` is null if the replica has no database. An eager group campaigns without waiting for
  // a timeout, until its first election.
  RaftGroup(Parts parts, std::shared_ptr<Replica> replica, Applier* applier,
            std::unique_ptr<raft::GroupLog> log, bool is_eager);
  ~RaftGroup();

  const Replica& replica() const { return *replica_; }
  ReplicaReport report();

  // --- Inputs ---
  void tick();
  void step(const Envelope& envelope, std::string_view message);
  // `done` is called once the received folder is installed, or not needed.
  void offer_snapshot(const Envelope& envelope, const ShardState& state, SnapshotDone done);
  void snapshot_sent(ReplicaId to, bool has_arrived);
  void take_proposal();
  void confirm_lead(Replica::ReadCallback callback);
  // `target` is a node for kAdd, and a replica otherwise. It only begins the change, and only if
  // the members are still those of `members_index`. Errors are those of commands.
  Status change_members(MemberChange change, uint64_t target, uint64_t members_index);
  // Asks the voter that has most of the log to take over. False if there is none.
  bool hand_over();
  // It may not lead while the node stops, or cannot write its log.
  void set_unfit(bool is_unfit) { is_unfit_ = is_unfit; }
  void stop_serving();

  // --- A round ---
  // Takes raft's work, adds its writes to the batch, and sends what need not wait for them. False
  // if there is none. If nothing was added, finish() may follow at once.
  bool prepare(bool* has_written);
  // After the batch is on disk.
  void finish();

 private:
  bool is_running() const { return node_ != nullptr && !ready_ && node_->failure().ok(); }
  bool may_campaign() const { return !is_unfit_ && replica_->problem().ok(); }
  bool leads() const { return leader_ == replica_->id; }
  void note_role(const raft::Ready& ready);
  void grant();
  void begin_installation();
  void end_installation(const Status& installed);
  bool stage();
  void send(const raft::OutgoingMessage& message);
  void truncate_log();
  void check_failure();

  const Parts parts_;
  const std::shared_ptr<Replica> replica_;
  Applier* const applier_;
  const std::unique_ptr<raft::GroupLog> log_;
  std::unique_ptr<raft::RaftNode> node_;  // null if the replica is of no use
  ReadRounds reads_;

  std::optional<raft::Ready> ready_;  // from prepare() to finish()
  bool has_sent_early_ = false;
  bool is_installing_ = false;
  SlotRange offered_slots_;
  SnapshotDone snapshot_done_;
  std::set<ReplicaId> snapshot_receivers_;
  std::set<ReplicaId> unreachable_;  // in this round

  ReplicaId leader_ = 0;
  uint64_t term_ = 0;
  uint64_t granted_term_ = 0;
  uint64_t ticks_ = 0;
  uint64_t eager_term_ = 0;  // it is eager while this is its term
  bool is_transferring_ = false;
  bool is_unfit_ = false;
};

}  // namespace ashlar::cluster
