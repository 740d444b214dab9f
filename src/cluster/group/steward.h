// The chores of a node that may wait for the disk or for Raft.
#pragma once

#include <atomic>
#include <condition_variable>
#include <future>
#include <map>
#include <thread>

#include "base/mutex.h"
#include "cluster/group/host.h"
#include "cluster/group/purge.h"

namespace ashlar::cluster {

// Its thread creates the replicas that others send to, removes those that their groups have
// dropped, starts and stops index builds with leadership, purges after splits, verifies suspect
// replicas, and passes the meta group's table of nodes and format version to the directory.
//
// Threads: any.
class Steward {
 public:
  explicit Steward(const NodeContext& context) : context_(context) {}
  ~Steward() { stop(); }
  void start(Host* host);
  void stop();

  void wake();
  void want_replica(const Envelope& envelope);

 private:
  // What it has done for one replica.
  struct Chores {
    ReplicaId replica = 0;
    uint64_t led_term = 0;
    uint64_t opening = 0;
    PurgeProgress purge{};
  };

  void work();
  void create(GroupId group, ReplicaId id, const Topology& topology);
  // Returns whether there is more to do at once.
  bool attend(Replica& replica, const Topology& topology);
  void check_suspect(const std::shared_ptr<Replica>& replica);
  void set_clock(Replica& replica, const Topology& topology) const;
  void read_meta(const Replica& meta);
  void note(const Status& status, std::string_view event, GroupId group);

  const NodeContext& context_;
  Host* host_ = nullptr;

  // The thread's.
  std::map<GroupId, Chores> chores_;
  uint64_t table_index_ = 0;
  std::string last_error_;
  std::future<void> verification_;

  Mutex mutex_;
  std::condition_variable has_work_;
  std::map<GroupId, ReplicaId> wanted_ ASHLAR_GUARDED_BY(mutex_);
  bool is_woken_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

}  // namespace ashlar::cluster
