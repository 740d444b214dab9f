// Checks on the replicas themselves, which no client could make.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "cluster_sim/process.h"

namespace ashlar::cluster_sim {

// Whenever a node has applied entries: no replica is damaged, no term has two leaders, and replicas
// with the same applied index have the same term, shape, time and sequence.
//
// Threads: the world's.
class ReplicaChecks {
 public:
  explicit ReplicaChecks(Cluster* cluster);

  // Empty if all nodes run, see a settled cluster, and have exactly their replicas, fully applied.
  std::string find_unrest() const;
  // The state of every replica, for a run that does not come to rest.
  std::string describe() const;
  // At rest: the replicas of each group have the same live keys, and none of another shard.
  void compare_contents();

 private:
  void inspect(const Replica& replica);

  Cluster& cluster_;
  World& world_;
  std::map<std::pair<GroupId, uint64_t>, cluster::ReplicaId> leaders_;  // by term
  std::map<std::pair<GroupId, uint64_t>, std::string> states_;          // by applied index
};

}  // namespace ashlar::cluster_sim
