// This node's copy of one Raft group: its database, and the way from a commit to a proposal.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/queue_mutex.h"
#include "cluster/commit/participant.h"
#include "cluster/group/leadership.h"
#include "cluster/group/node_context.h"
#include "cluster/group/shard_clock.h"
#include "cluster/group/shard_service.h"
#include "db/write/commit_relay.h"
#include "replication/folder_transfer.h"
#include "server/state/proposer.h"

namespace ashlar::cluster {

// Every commit that the server's code makes on its database becomes a proposal. The Applier alone
// writes to it.
//
// Threads: any.
class Replica final : public CommitRelay, public redis::Proposer {
 public:
  // Is given whether the replica still led at a moment after the request. Must not wait.
  using ReadCallback = std::function<void(bool is_confirmed)>;
  using MakeService = std::function<std::unique_ptr<ShardService>(redis::Shard*)>;
  // How it reaches the state machine. None waits.
  struct Hooks {
    std::function<void()> has_proposal;
    std::function<void(ReadCallback)> confirm_lead;
    std::function<void()> changed;                     // something that the node's report shows
    std::function<void(std::function<void()>)> defer;  // see Leadership::Hooks
    MakeService make_service;
    std::function<void(Request, Respond)> pass_mark;
  };
  // For monitoring. The state machine writes it.
  struct RaftProgress {
    std::atomic<uint64_t> term{0};
    std::atomic<uint64_t> commit_index{0};
    std::atomic<uint64_t> leader_changes{0};
  };

  Replica(const GroupContext& context, GroupId group_id, ReplicaId replica_id, Hooks hooks);
  ~Replica() override;

  // Opens the database, or creates an empty one that waits for a snapshot. kCorruption leaves the
  // replica damaged and without a database.
  // Given its stored slots, it need not open the database twice.
  Status open(const SlotRange* known_slots = nullptr);
  // Stops serving, sends its clients elsewhere, and closes the database. The applier has stopped.
  Status close();

  ShardState state() const;
  bool owns(int slot) const { return slots().contains(slot); }
  SlotRange slots() const { return slots_.load(); }
  // Whether a snapshot of the database at this sequence has only the shard's own keys.
  bool is_clean_at(SequenceNumber sequence) const { return sequence >= clean_from_.load(); }
  // The size of the database on disk; 0 while it is closed.
  uint64_t stored_bytes() const;
  // Why it cannot apply entries, or must be rebuilt; ok otherwise.
  Status problem() const;
  bool is_damaged() const { return is_damaged_; }
  void mark_damaged(const Status& reason);

  // The caller has a lease.
  QueueMutex& commit_turn() const;
  // A lease and the commit turn, which any thread gives up by dropping the result. Null if either
  // is not to be had soon.
  std::shared_ptr<void> take_turn() const;
  // The caller holds the commit turn until these have failed or called `done`; see Proposer.
  Status propose(CommitGate* gate, Commit* commit, Done done) override;
  Status propose(Proposed kind, std::string_view body, Done done);
  // Waits until the entry is applied. TRYAGAIN if nothing was done, or UNCERTAIN.
  Status propose(Proposed kind, std::string_view body);
  void confirm(Done done) override;
  void confirm_lead(ReadCallback callback) const { hooks_.confirm_lead(std::move(callback)); }
  // Passes cluster time on to the database.
  void tick_clock();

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
  const std::unique_ptr<ShardService> service;
  Participant participant;
  Leadership leadership;
  ShardClock clock;
  RaftProgress raft_progress;
  // An error suggests damage, so the steward verifies the database.
  std::atomic<bool> is_suspect{false};
  // The sequence of the present term's first commit.
  std::atomic<SequenceNumber> term_begins_at{0};
  // Of a snapshot that arrives.
  std::atomic<bool> is_receiving{false};
  replication::TransferProgress transfer;

 private:
  Status commit(CommitGate* gate, Commit* commit) override;
  Status validate(CommitGate* gate, Commit* commit) const;
  void note_serving(bool serves);
  void note_error(const Status& error);
  Result<std::unique_ptr<Database>> open_database();

  const GroupContext& context_;
  const Hooks hooks_;
  alignas(8) std::atomic<SlotRange> slots_{SlotRange()};
  std::atomic<SequenceNumber> clean_from_{UINT64_MAX};
  std::atomic<bool> is_damaged_{false};
  std::atomic<uint64_t> last_nonce_;  // odd, and random at first

  mutable Mutex mutex_;
  ShardState state_ ASHLAR_GUARDED_BY(mutex_);
  Status problem_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::cluster
