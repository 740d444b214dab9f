// What goes wrong in a simulated cluster, and what its operator does meanwhile.
#pragma once

#include <vector>

#include "cluster_sim/control.h"

namespace ashlar::cluster_sim {

// Takes the free space, as another program would.
Status fill_disk(Env& env);

// Chooses the kinds of faults, to find a rare bug with few seeds.
enum class Focus : unsigned char {
  kNone,
  kClocks,
  kPowerCuts,
  kPartitions,
  kHandovers,
  kStaleLeaders
};

// Each run uses a random subset of the kinds of faults, so that some runs have much of one kind
// (Groce et al., "Swarm Testing", 2012). Faults overlap, and most end by themselves.
//
// Threads: the world's.
class Faults {
 public:
  Faults(Cluster* cluster, Control* control, Focus focus);

  void inject();
  // Ends all faults.
  void heal();
  // Whether the right clocks have been a majority all along.
  bool has_kept_time() const { return has_kept_time_; }

 private:
  void focus_on(Focus focus, Control* control);
  // Often the leader of a shard.
  Machine& pick_machine();
  uint64_t pick_duration();
  void cut_all_power();
  void pause();
  void partition();
  void keep_stale_leader();
  void slow_down_disk();
  void fill_disks();
  void skew_clock();
  void compact();

  Cluster& cluster_;
  World& world_;
  std::vector<World::Event> kinds_;
  const NodeId skewed_node_;
  bool has_skewed_ = false;
  bool may_be_small_;  // the cluster has had, or may get, fewer than three nodes
  bool has_kept_time_ = true;
};

}  // namespace ashlar::cluster_sim
