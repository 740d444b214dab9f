// The one thread that runs all of a node's Raft groups, with one sync of their logs in each round.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "cluster/group/raft_group.h"

namespace ashlar::cluster {

// It also sends the node's report.
//
// Threads: any.
class RaftLoop {
 public:
  struct Hooks {
    // A leader or a candidate has sent to a replica that is not here. Must not wait.
    std::function<void(const Envelope&)> replica_is_missing;
    std::function<void(const std::shared_ptr<Replica>&, const Envelope&)> send_snapshot;
  };

  RaftLoop(const NodeContext& context, const raft::BridgeLibrary& bridge, Transport* transport,
           Hooks hooks);
  ~RaftLoop() { stop(); }
  // Later tasks are run at once, with null.
  void stop();

  // The applier must stay until remove() has returned.
  void add(std::shared_ptr<Replica> replica, Applier* applier, std::unique_ptr<raft::GroupLog> log,
           bool is_eager);
  // Waits for the loop.
  void remove(GroupId group);

  // Runs the task in the loop, on the group if its replica here has this id.
  // While the log cannot be written, one that `may_be_refused` is run with null.
  void post(GroupId group, ReplicaId replica, RaftGroup::Task task, bool may_be_refused = false);
  // A kRaft message of that node. It is dropped if too many wait. wake() must follow the last one.
  void deliver(NodeId from, std::string_view payload);
  void wake() { has_work_.notify_one(); }
  void report_soon();
  // Hands over every group that it leads, for a node that is about to stop.
  void resign();

 private:
  struct Posted {
    GroupId group = 0;
    ReplicaId replica = 0;
    RaftGroup::Task task;
    bool may_be_refused = false;
  };
  struct Delivered {
    NodeId from = 0;
    std::string payload;
  };

  void work();
  void run_tasks(std::vector<Posted>* tasks);
  void step(const Delivered& delivered);
  RaftGroup* find(GroupId group, ReplicaId replica);
  void tick();
  void run_round();
  bool write_batch();
  void send_report();

  const NodeContext& context_;
  const raft::BridgeLibrary& bridge_;
  Transport& transport_;
  const Hooks hooks_;
  const uint64_t boot_;

  // The loop's own.
  raft::LogBatch batch_;
  std::map<GroupId, std::unique_ptr<RaftGroup>> groups_;
  std::set<GroupId> touched_;  // may have work
  Status log_failure_;
  bool is_resigning_ = false;
  uint64_t ticks_ = 0;

  Mutex mutex_;
  std::condition_variable has_work_;
  std::vector<Posted> tasks_ ASHLAR_GUARDED_BY(mutex_);
  std::vector<Delivered> messages_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t message_bytes_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool is_report_due_ ASHLAR_GUARDED_BY(mutex_) = false;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;

  std::thread thread_;
};

}  // namespace ashlar::cluster
