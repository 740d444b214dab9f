#include "cluster/front/roles.h"

#include <algorithm>

#include "cluster/control/redundancy.h"

namespace ashlar::cluster {

Roles::Roles(const Topology& topology) : topology_(topology) {
  for (const ShardView& shard : topology.shards) {
    if (shard.leader != 0) shards_.try_emplace(shard.leader);
  }
  for (const ShardView& shard : topology.shards) {
    const NodeId master = shard.leader != 0 ? shard.leader : choose_interim_master(shard);
    masters_[shard.group] = master;
    if (master != 0) shards_[master].push_back(&shard);
  }
  for (const auto& [id, node] : topology.nodes) {
    if (shards_.contains(id) || node.report.client_port == 0) continue;
    if (const NodeId master = choose_master_for(id); master != 0) followed_[id] = master;
  }
}

// Prefers a node that is a master anyway, because clients reconnect when a role changes.
NodeId Roles::choose_interim_master(const ShardView& shard) const {
  NodeId chosen = 0;
  for (const ReplicaId voter : shard.shape.members.voters) {
    const NodeId id = node_of(voter);
    const NodeView* const node = topology_.node(id);
    if (node == nullptr || !node->is_alive || node->report.client_port == 0) continue;
    if (shards_.contains(id)) return id;
    if (chosen == 0) chosen = id;
  }
  return chosen;
}

// Prefers the master with the fewest replicas.
NodeId Roles::choose_master_for(NodeId node) const {
  const auto has_vote = [node](const ShardView* shard) { return votes_in(*shard, node); };
  NodeId chosen = 0;
  for (const auto& [master, shards] : shards_) {
    if (!std::ranges::all_of(shards, has_vote)) continue;
    if (chosen == 0 || replicas_of(master).size() < replicas_of(chosen).size()) chosen = master;
  }
  return chosen;
}

NodeId Roles::master_of(const ShardView& shard) const {
  return masters_.at(shard.group);
}

NodeId Roles::followed_by(NodeId node) const {
  const auto found = followed_.find(node);
  return found == followed_.end() ? 0 : found->second;
}

std::vector<NodeId> Roles::replicas_of(NodeId master) const {
  std::vector<NodeId> replicas;
  for (const auto& [replica, followed] : followed_) {
    if (followed == master) replicas.push_back(replica);
  }
  return replicas;
}

std::vector<SlotRange> Roles::slots_of(NodeId master) const {
  std::vector<SlotRange> ranges;
  const auto found = shards_.find(master);
  if (found == shards_.end()) return ranges;
  ranges.reserve(found->second.size());
  for (const ShardView* const shard : found->second) ranges.push_back(shard->shape.slots);
  return ranges;
}

}  // namespace ashlar::cluster
