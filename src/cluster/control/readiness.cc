#include "cluster/control/readiness.h"

#include <algorithm>
#include <string>

#include "base/try.h"
#include "cluster/control/plan.h"
#include "cluster/control/redundancy.h"
#include "cluster/group/contacts.h"
#include "cluster/model/directory.h"

namespace ashlar::cluster {
namespace {

Status unready_replica(GroupId group, const char* state) {
  return Status::busy("the replica of shard " +
                      (group == kMetaGroup ? "meta" : std::to_string(group)) + " " + state);
}

bool is_cut_off(const Topology& topology) {
  std::size_t active = 0;
  std::size_t up = 0;
  for (const auto& [id, node] : topology.nodes) {
    if (!node.is_active()) continue;
    ++active;
    if (node.is_up()) ++up;
  }
  return up < quorum_of(active) && std::ranges::none_of(
                                       topology.shards,
                                       [&](const ShardView& shard) {
                                         return shard.leader != 0 &&
                                                topology.nodes.at(shard.leader).is_up();
                                       });
}

Status check_own_health(const Topology& topology, NodeId self) {
  const NodeView* const node = topology.node(self);
  if (node == nullptr || !node->is_alive) return Status::busy("the node takes no part in Raft");
  for (const ReplicaReport& replica : node->report.replicas) {
    if (replica.is_damaged)
      return unready_replica(replica.group, "has failed; see the server's log");
  }
  if (!is_working(*node))
    return Status::busy("the disk is full, hangs or has failed; see ASH.CLUSTER STATUS");
  if (!node->is_listed) return Status::busy("the node waits for the table of nodes");
  if (is_cut_off(topology))
    return Status::busy("the node is cut off from most nodes, and has no leader for any shard");
  if (node->profile.gateway_port != 0 && misses_a_leader(topology, self))
    return Status::busy("a cut link keeps the gateway from a shard's leader");
  return {};
}

// A node that starts with an empty folder takes the place of the one that had its address.
Status check_predecessor(const Topology& topology, NodeId self) {
  for (const auto& [id, node] : topology.nodes) {
    if (id >= self || node.entry.state != NodeState::kLeaving ||
        node.entry.address != topology.nodes.at(self).entry.address) {
      continue;
    }
    const auto is_member = [old = id](const ShardView* shard) {
      return shard->shape.members.on_node(old) != 0;
    };
    if (!topology.is_complete() || std::ranges::any_of(topology.groups(), is_member))
      return Status::busy("the replicas that this node has lost are not rebuilt yet");
  }
  return {};
}

// A voter that still counts a removed member needs more votes for an election than there may be.
bool is_changing_members(const Topology& topology, const ShardView& shard) {
  return std::ranges::any_of(shard.shape.members.voters, [&](ReplicaId voter) {
    if (!has_caught_up(topology, shard, voter) || !can_vote(topology, shard, voter)) return false;
    const ReplicaReport* const report = topology.nodes.at(node_of(voter)).report.find(shard.group);
    return report != nullptr && !report->is_damaged &&
           report->shape.members_index < shard.shape.members_index;
  });
}

Status check_own_replica(const Topology& topology, const ShardView& shard, NodeId self) {
  const Members& members = shard.shape.members;
  const ReplicaId own = members.on_node(self);
  // An election pauses the moves of replicas, also of those that this node is going to get.
  if (shard.leader == 0) {
    if (tolerated_failures(topology, shard) < 0) return {};
    return Status::busy(folder_name_of(shard.group) + " has no leader yet");
  }
  if (is_changing_members(topology, shard))
    return Status::busy(folder_name_of(shard.group) + " is changing its members");
  if (own == 0 || (shard.group == kMetaGroup && !members.has_voter(own))) return {};
  const ReplicaReport* const report = topology.nodes.at(self).report.find(shard.group);
  if (report == nullptr || !report->shape.members.has_voter(own))
    return unready_replica(shard.group, "does not vote yet");
  if (!has_caught_up(topology, shard, own)) return unready_replica(shard.group, "is catching up");
  // Until the replaced voter is gone, the quorum is larger than usual.
  if (members.voters.size() > topology.replicas)
    return unready_replica(shard.group, "waits for a change of members");
  return {};
}

Status check_caught_up(const Topology& topology, NodeId self, uint64_t now_ns) {
  for (const auto& [id, node] : topology.nodes) {
    if (node.is_active() && !node.is_up() && now_ns - node.changed_ns < Directory::kSilenceNs)
      return Status::busy("the node is connecting to the others");
  }
  ASHLAR_TRY(check_predecessor(topology, self));
  for (const ShardView* const shard : topology.groups())
    ASHLAR_TRY(check_own_replica(topology, *shard, self));
  if (topology.meta.leader == 0) return {};  // no replica is going to move
  if (expects_replicas(topology, self))
    return Status::busy("the node waits for its share of the replicas");
  return {};
}

}  // namespace

bool misses_a_leader(const Topology& topology, NodeId self) {
  if (topology.nodes.at(self).report.problem.find(kBrokenLink) == std::string::npos) return false;
  return std::ranges::any_of(topology.shards, [&](const ShardView& shard) {
    return shard.leader == 0 || !topology.nodes.at(shard.leader).is_up();
  });
}

Status Readiness::check(const Topology& topology, NodeId self, uint64_t now_ns) const {
  if (Status health = check_own_health(topology, self); !health.ok()) {
    was_ready_ = false;
    return health;
  }
  if (was_ready_) return {};
  ASHLAR_TRY(check_caught_up(topology, self, now_ns));
  was_ready_ = true;
  return {};
}

}  // namespace ashlar::cluster
