// The balancer and the operator of a simulated cluster.
#pragma once

#include <functional>

#include "cluster/control/plan.h"
#include "cluster_sim/process.h"

namespace ashlar::cluster_sim {

// Every node that believes that it leads the meta group takes the steps of the real plan. They
// travel over the faulty network, in place of the commands ASH.META and ASH.RAFT.
//
// Threads: the world's.
class Control {
 public:
  explicit Control(Cluster* cluster);

  // Each of these may fail, as an operator's command may.
  void add_node();
  void remove_node();
  void split_shard();
  void move_leader();

 private:
  void run_round();
  void follow_table(const cluster::Topology& topology);
  void take(Process& balancer, const cluster::Step& step);
  void split(Process& balancer, const cluster::ShardView& shard);
  // Calls `action` as an event of a leader of the meta group that knows a shard.
  void on_balancer(const std::function<void(Process&)>& action);

  Cluster& cluster_;
  World& world_;
  const uint64_t rebuild_after_;
};

}  // namespace ashlar::cluster_sim
