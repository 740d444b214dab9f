// One run of a node: the real group layer and engines, with the simulation as their driver.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>

#include "cluster/group/steward.h"
#include "cluster/span/cuts.h"
#include "cluster/span/receipts.h"
#include "cluster_sim/cluster.h"
#include "cluster_sim/tasks.h"
#include "txn/transaction_state.h"

namespace ashlar::cluster_sim {

// Ownership: its machine's. Destroying it is a crash: its jobs and events are dropped.
// Threads:   the world's.
class Process final : public cluster::GroupDriver,
                      public cluster::Messenger,
                      public std::enable_shared_from_this<Process> {
 public:
  Process(Cluster* cluster, Machine* machine);
  ~Process() override;
  Status start();

  NodeId id() const { return machine_.id(); }
  Machine& machine() const { return machine_; }
  cluster::Host& host() const { return *host_; }
  const cluster::GroupContext& context() const { return *context_; }
  cluster::Coordinator& coordinator() { return coordinator_; }
  // What a gateway has.
  Tasks& tasks() { return tasks_; }
  cluster::Cuts& cuts() { return cuts_; }
  cluster::Lanes& lanes() { return lanes_; }
  std::shared_ptr<const cluster::Topology> topology() const { return directory_.topology(); }
  // Null unless the replica here serves.
  std::shared_ptr<Replica> led_replica(GroupId group) const;

  // Schedules an event of this process. It waits while the process is paused.
  void after(uint64_t delay, World::Event event);
  // Stands for the handshake of a connection.
  void greet(NodeId peer);
  // Runs the posted events and the replies, as other threads do while a job waits for them.
  void run_posted();

  // Starts a batch for the group's participant, as soon as the commit turn is free.
  void wake_writer(GroupId group);
  // Does what the server's writer does with a batch. `done` is not called after a crash.
  void transact(GroupId group, const std::function<Status(Replica&, TransactionState&)>& body,
                const Replica::Done& done);
  // Calls `done` as the server begins a read, unless the process crashes first.
  void confirm(GroupId group, const Replica::Done& done);

  uint64_t now_ns() override { return machine_.env->monotonic_ns(); }
  bool send(NodeId to, replication::Type type,
            std::initializer_list<std::string_view> parts) override;
  void run(cluster::Job job) override;
  bool post(std::function<void()> event) override;
  void send_snapshot(std::shared_ptr<Replica> replica, const cluster::Envelope& envelope) override;
  void deliver_publication(std::string_view /*payload*/) override {}
  void call(NodeId node, const cluster::Request& request, cluster::Respond respond) override;
  std::shared_ptr<cluster::Signal> new_signal() override { return tasks_.new_signal(); }

 private:
  Status open_log();
  uint64_t pick_wake_delay();
  void set_clocks();
  void schedule(uint64_t delay, uint64_t number);
  void run_event(uint64_t number);
  void advance();
  void tick();
  void receive(NodeId from, const replication::Packet& packet);
  void work_on(cluster::Job* job);
  void run_batch(const std::shared_ptr<Replica>& replica, const std::shared_ptr<void>& turn,
                 const std::function<Status(Replica&, TransactionState&)>& body,
                 const Replica::Done& done);
  void serve_call(NodeId from, uint64_t number, const std::string& payload);
  void end_call(uint64_t number, const cluster::Response& response);

  Cluster& cluster_;
  World& world_;
  Machine& machine_;

  redis::ServerState server_;
  std::unique_ptr<Database> log_database_;
  std::unique_ptr<raft::LogStore> log_store_;
  cluster::Directory directory_;
  cluster::Coordinator coordinator_{this, &directory_};
  redis::WatchTable watches_;
  std::unique_ptr<cluster::ClusterClock> clock_;
  std::unique_ptr<cluster::DiskSpace> space_;
  std::unique_ptr<cluster::GroupContext> context_;
  std::unique_ptr<cluster::Steward> steward_;
  std::unique_ptr<cluster::Host> host_;

  std::map<uint64_t, World::Event> events_;  // by number
  uint64_t last_event_ = 0;
  std::deque<World::Event> posted_;
  std::set<NodeId> greeted_;
  std::map<uint64_t, cluster::Respond> calls_;
  std::set<uint64_t> served_calls_;  // a connection delivers nothing twice
  std::set<GroupId> woken_writers_;
  uint64_t deadline_ns_ = UINT64_MAX;
  bool has_stopped_ = false;
  cluster::Cuts cuts_;
  cluster::Lanes lanes_{world_.random.next()};
  Tasks tasks_{{[this] { return now_ns(); }, std::bind_front(&Process::after, this),
                [this] { return pick_wake_delay(); }}};
};

}  // namespace ashlar::cluster_sim
