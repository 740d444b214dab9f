// The cluster in the terms of Redis Cluster, where a node is either a master or the replica of one.
#pragma once

#include <map>
#include <vector>

#include "cluster/model/topology.h"

namespace ashlar::cluster {

// A shard's master is its leader. Without a leader it is a live voter, which then redirects, since
// clients refuse a map with a gap. A node that is the master of no shard is the replica of a master
// in all of whose shards it votes. Any other node is a master without slots.
//
// Ownership: the topology must outlive it.
class Roles {
 public:
  explicit Roles(const Topology& topology);

  // 0 if no voter is alive.
  NodeId master_of(const ShardView& shard) const;
  // 0 if the node is a master.
  NodeId followed_by(NodeId node) const;
  // Includes dead nodes.
  std::vector<NodeId> replicas_of(NodeId master) const;
  // One range for each shard, in ascending order.
  std::vector<SlotRange> slots_of(NodeId master) const;

 private:
  NodeId choose_interim_master(const ShardView& shard) const;
  NodeId choose_master_for(NodeId node) const;

  const Topology& topology_;
  std::map<GroupId, NodeId> masters_;
  std::map<NodeId, std::vector<const ShardView*>> shards_;  // by master
  std::map<NodeId, NodeId> followed_;                       // by replica
};

}  // namespace ashlar::cluster
