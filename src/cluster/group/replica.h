// This node's copy of one Raft group: its database, and the threads that serve clients from it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "cluster/group/leadership.h"
#include "cluster/group/node_context.h"
#include "db/write/commit_relay.h"
#include "replication/folder_transfer.h"
#include "server/run/sweeper.h"

namespace ashlar::cluster {

// Every commit that the server's code makes on its database becomes a proposal. The Applier alone
// writes to it.
//
// Threads: any.
class Replica final : public CommitRelay, public redis::Proposer {
 public:
  // Is given whether the replica still led at a moment after the request.
  using ReadCallback = std::function<void(bool is_confirmed)>;
  // How it reaches the Raft loop. None waits.
  struct Hooks {
    std::function<void()> has_proposal;
    std::function<void(ReadCallback)> confirm_lead;
    std::function<void()> changed;  // something that the node's report shows
  };
  // For monitoring. The Raft loop writes it.
  struct RaftProgress {
    std::atomic<uint64_t> term{0};
    std::atomic<uint64_t> commit_index{0};
    std::atomic<uint64_t> leader_changes{0};
  };

  Replica(const NodeContext& context, GroupId group_id, ReplicaId replica_id, Hooks hooks);
  ~Replica() override;

  // Opens the database, or creates an empty one that waits for a snapshot. kCorruption leaves the
  // replica damaged and without a database.
  Status open();
  // Stops serving, sends its clients elsewhere, and closes the database. The applier has stopped.
  Status close();

  ShardState state() const;
  bool owns(int slot) const { return slots().contains(slot); }
  SlotRange slots() const { return slots_.load(); }
  // Whether a snapshot of the database at this sequence has only the shard's own keys.
  bool is_clean_at(SequenceNumber sequence) const { return sequence >= clean_from_.load(); }
  // Why it cannot apply entries, or must be rebuilt; ok otherwise.
  Status problem() const;
  bool is_damaged() const { return is_damaged_; }
  void mark_damaged(const Status& reason);

  // The caller holds the commit turn. TRYAGAIN if nothing was done, or UNCERTAIN.
  Status propose(Proposed kind, std::string_view body);
  void confirm_lead(ReadCallback callback) const { hooks_.confirm_lead(std::move(callback)); }

  // --- For the applier ---
  void set_state(ShardState state);
  void set_problem(const Status& problem);
  // To open the database with, after a split or a snapshot.
  Options options_for(const SlotRange& range);
  // After that, or an opening. With a lease.
  Status load_state();

  const GroupId group;
  const ReplicaId id;
  const std::shared_ptr<redis::Shard> shard = std::make_shared<redis::Shard>();
  Leadership leadership;
  RaftProgress raft_progress;
  // An error suggests damage, so the steward verifies the database.
  std::atomic<bool> is_suspect{false};
  // The sequence of the present term's first commit.
  std::atomic<SequenceNumber> term_begins_at{0};
  // Of a snapshot that arrives.
  std::atomic<bool> is_receiving{false};
  replication::TransferProgress transfer;
  // Orders the changes between the wall clock and the leader's.
  Mutex clock_mutex;

 private:
  Status commit(CommitGate* gate, Commit* commit) override;
  Status validate(CommitGate* gate, Commit* commit) const;
  Status propose(CommitGate* gate, Commit* commit, Done done) override;
  void confirm(Done done) override;
  EngineHosting hosting() const {
    return {.threads = &context_.server.threads, .has_external_log = true};
  }
  void note_serving(bool serves);
  void note_error(const Status& error);
  Result<std::unique_ptr<Database>> open_database();

  const NodeContext& context_;
  const Hooks hooks_;
  alignas(8) std::atomic<SlotRange> slots_{SlotRange()};
  std::atomic<SequenceNumber> clean_from_{UINT64_MAX};
  std::atomic<bool> is_damaged_{false};
  std::unique_ptr<redis::Sweeper> sweeper_;

  mutable Mutex mutex_;
  ShardState state_ ASHLAR_GUARDED_BY(mutex_);
  Status problem_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
