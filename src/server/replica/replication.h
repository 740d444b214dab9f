// Whether the server is a primary or a replica, and the changes between the two.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "server/replica/primary_link.h"
#include "server/replica/replica_set.h"

namespace ashlar::redis {

struct FailoverRequest {
  std::optional<net::Address> target;  // unset: the first replica that has caught up
  std::optional<std::chrono::milliseconds> timeout;
  bool is_forced = false;  // goes on after the timeout, even if writes are lost
};

// Errors are those of commands. A change may wait for a batch and for the disk.
//
// Threads: any but an event loop, except for the const calls.
class Replication {
 public:
  enum class FailoverPhase : unsigned char { kNone, kWaiting, kHandingOver };

  Replication(ServerState* server, Parking* parking, PubSub* pubsub);
  ~Replication() { stop(); }
  // Gives the replicas a moment to catch up, and closes all links.
  void stop();

  // Before clients are served: takes the role of the settings. `was_replica` is the folder's last.
  void start(bool was_replica);
  // Returns false if it follows that server already.
  Result<bool> follow(const net::Address& primary);
  Status promote();
  // Promotes if this replica is exactly at `position`, or in any case if `is_forced`.
  Status take_over(const Position& position, bool is_forced);
  // Returns at once.
  Status start_failover(const FailoverRequest& request);
  Status abort_failover();
  // On a primary: durably commits the format record, unless the database has that version.
  Status raise_format(uint64_t version);
  // On a primary: raises a database that was created before kCommonFormat, and logs a failure.
  // Others are raised by the first write that needs it, because a commit at the start would cost a
  // former primary a full copy when it becomes a replica.
  void raise_old_format();

  ReplicaSet& replicas() { return replicas_; }
  const ReplicaSet& replicas() const { return replicas_; }
  // Nullopt on a primary.
  std::optional<LinkStatus> link_status() const;
  // After a change of notify-keyspace-events.
  void ask_for_events() const;
  FailoverPhase failover_phase() const { return failover_phase_; }
  // A hash of the host's name and the folder, a dash, a number that is random for each process, an
  // at sign, the release, a plus sign, and kNewestFormat.
  const std::string& id() const { return id_; }
  // See PrimaryLink::failure().
  Status failure() const;

 private:
  class Refusal final : public CommitRelay {
    Status commit(CommitGate* /*gate*/, Commit* /*commit*/) override { return replica_refusal(); }
  };

  Status check_changeable() const ASHLAR_REQUIRES(control_mutex_);
  std::shared_ptr<PrimaryLink> link() const;
  void stop_commits() ASHLAR_REQUIRES(control_mutex_);
  Status resume_commits() ASHLAR_REQUIRES(control_mutex_);
  // An error only says that the new role was not stored.
  Status become_replica(const net::Address& primary, PrimaryLink::Takeover takeover, bool is_chosen)
      ASHLAR_REQUIRES(control_mutex_);
  Status become_primary() ASHLAR_REQUIRES(control_mutex_);
  void run_failover(const FailoverRequest& request);
  Status hand_over(const FailoverRequest& request);
  std::optional<net::Address> await_target(const FailoverRequest& request);

  ServerState& server_;
  Shard& shard_;
  Parking& parking_;
  PubSub& pubsub_;
  const std::string id_;
  Refusal refusal_;
  ReplicaSet replicas_;
  std::atomic<FailoverPhase> failover_phase_{FailoverPhase::kNone};
  std::atomic<bool> is_failover_aborted_{false};

  Mutex control_mutex_;  // one change at a time
  bool is_stopped_ ASHLAR_GUARDED_BY(control_mutex_) = false;
  std::thread failover_ ASHLAR_GUARDED_BY(control_mutex_);

  mutable Mutex link_mutex_;
  std::shared_ptr<PrimaryLink> link_ ASHLAR_GUARDED_BY(link_mutex_);
};

}  // namespace ashlar::redis
