#include "cluster/control/safety_checks.h"

#include <algorithm>
#include <string>

#include "cluster/control/redundancy.h"
#include "commands/core/errors.h"

namespace ashlar::cluster {
namespace {

Status unsafe_step(const std::string& reason) {
  return redis::command_error("ERR " + reason + "; add FORCE to do it anyway");
}

// Empty if the voter can help to form a quorum.
std::string hindrance_of(const Topology& topology, const ShardView& shard, ReplicaId voter) {
  const NodeView* const node = topology.node(node_of(voter));
  if (node == nullptr || !node->is_up()) return "is down";
  if (node->is_draining()) return "is drained";
  const ReplicaReport* const replica = node->report.find(shard.group);
  if (!is_working(*node) || (replica != nullptr && replica->is_damaged)) return "has a problem";
  return has_caught_up(topology, shard, voter) ? "" : "has not caught up";
}

// Whether the active nodes but `absent` can hold `voters` replicas with a minority in each zone.
bool can_spread(const Topology& topology, std::size_t voters, NodeId absent) {
  ZoneCount zones(voters);
  std::size_t placed = 0;
  for (const auto& [id, node] : topology.nodes) {
    if (id == absent || !node.is_active() || zones.excess(node.entry.zone, 1) > 0) continue;
    zones.add(node.entry.zone);
    ++placed;
  }
  return placed >= voters;
}

Status check_remaining_nodes(const Topology& topology, NodeId leaving) {
  std::size_t remaining = 0;
  std::size_t working = 0;
  for (const auto& [id, node] : topology.nodes) {
    if (id == leaving || !node.is_active()) continue;
    ++remaining;
    if (is_working(node) && !node.is_draining()) ++working;
  }
  if (remaining == 0) return {};  // not even FORCE removes the last node
  const std::string without = "without node " + std::to_string(leaving);
  if (remaining == 1) return unsafe_step(without + " only one copy of the data would remain");
  const std::size_t voters = std::min(remaining, topology.replicas);
  if (working < quorum_of(voters))
    return unsafe_step(without + " the working nodes would be no quorum");
  if (!is_working(topology.nodes.at(leaving))) return {};
  if (working == quorum_of(voters))
    return unsafe_step(without + " one more failure would lose the quorum");
  if (can_spread(topology, std::min(remaining + 1, topology.replicas), 0) &&
      !can_spread(topology, voters, leaving)) {
    return unsafe_step(without + " the loss of one zone would lose the quorum");
  }
  return {};
}

}  // namespace

Status check_drain(const Topology& topology, NodeId node) {
  for (const ShardView* const shard : topology.groups()) {
    if (!votes_in(*shard, node)) continue;
    const std::vector<ReplicaId>& voters = shard->shape.members.voters;
    std::size_t helping = 0;
    std::string reasons;
    for (const ReplicaId voter : voters) {
      if (node_of(voter) == node) continue;
      if (const std::string hindrance = hindrance_of(topology, *shard, voter); hindrance.empty()) {
        ++helping;
      } else {
        reasons.append(reasons.empty() ? ": node " : ", node ")
            .append(std::to_string(node_of(voter)))
            .append(" ")
            .append(hindrance);
      }
    }
    if (helping >= quorum_of(voters.size())) continue;
    return unsafe_step(folder_name_of(shard->group) + " would have no quorum without node " +
                       std::to_string(node) + reasons);
  }
  return {};
}

Status check_removal(const Topology& topology, NodeId node) {
  if (!topology.nodes.at(node).is_active()) return {};
  for (const ShardView* const shard : topology.groups()) {
    if (votes_in(*shard, node) && shard->leader == 0 && tolerated_failures(topology, *shard) < 0) {
      return unsafe_step(folder_name_of(shard->group) +
                         " has no quorum, and may need the replica on node " +
                         std::to_string(node));
    }
  }
  return check_remaining_nodes(topology, node);
}

}  // namespace ashlar::cluster
