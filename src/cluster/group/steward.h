// The chores of a node that may wait for the disk or for Raft.
#pragma once

#include <atomic>
#include <map>
#include <memory>

#include "cluster/group/host.h"
#include "cluster/group/purge.h"

namespace ashlar::cluster {

// Its jobs create the replicas that others send to, remove those that their groups have dropped,
// divide memory, start and stop index builds with leadership, purge after splits, verify suspect
// replicas, watch the free space, and pass the meta group's records to the directory.
//
// Ownership: outlives the driver's jobs.
// Threads:   any, but the state machine's for tick() and want_replica().
class Steward {
 public:
  explicit Steward(const GroupContext& context) : context_(context) {}
  void start(Host* host);
  // Cuts a verification short.
  void stop() { is_stopping_ = true; }

  void wake();
  void tick();
  void want_replica(const Envelope& envelope);

 private:
  // What it has done for one replica.
  struct Chores {
    ReplicaId replica = 0;
    uint64_t led_term = 0;
    uint64_t opening = 0;
    std::shared_ptr<PurgeProgress> purge{};
    std::size_t extra_bytes = SIZE_MAX;
    bool is_mixed = false;  // Topology::has_older_node()
  };

  Host& host() const { return *host_; }
  // Does nothing while the last job with this flag runs.
  void run_job(bool* is_running, std::function<void()> work);
  void begin_round();
  void do_round(const std::map<GroupId, ReplicaId>& wanted);
  void create(GroupId group, ReplicaId id, const Topology& topology);
  void attend(Replica& replica, std::size_t extra_bytes);
  Status resume_index_builds(const Replica& replica) const;
  void verify(Replica& suspect) const;
  void release_space() const;
  void read_meta(const Replica& meta);
  void note(const Status& status, std::string_view event, GroupId group);

  const GroupContext& context_;
  std::atomic<Host*> host_{nullptr};
  std::atomic<bool> is_woken_{false};
  std::atomic<bool> is_stopping_{false};

  // The state machine's.
  std::map<GroupId, ReplicaId> wanted_;
  uint64_t ticks_ = 0;
  bool is_in_round_ = false;
  bool is_verifying_ = false;
  bool is_measuring_space_ = false;
  bool is_releasing_space_ = false;

  // The round's.
  std::map<GroupId, Chores> chores_;
  uint64_t table_index_ = 0;
  std::string last_error_;
};

}  // namespace ashlar::cluster
