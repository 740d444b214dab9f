#include "cluster/control/redundancy.h"

#include <algorithm>

namespace ashlar::cluster {

bool is_working(const NodeView& node) {
  const NodeReport& report = node.report;
  return node.is_up() && (report.problem.empty() || report.only_declines() ||
                          std::ranges::any_of(report.replicas, &ReplicaReport::is_damaged));
}

bool votes_in(const ShardView& shard, NodeId node) {
  return shard.shape.members.has_voter(shard.shape.members.on_node(node));
}

bool can_vote(const Topology& topology, const ShardView& shard, ReplicaId member) {
  const NodeView* const node = topology.node(node_of(member));
  if (node == nullptr || !is_working(*node)) return false;
  const ReplicaReport* const report = node->report.find(shard.group);
  return report == nullptr || !report->is_damaged || report->term != 0;
}

bool has_caught_up(const Topology& topology, const ShardView& shard, ReplicaId member) {
  const NodeView* const node = topology.node(node_of(member));
  return node != nullptr && node->is_up() && std::ranges::count(shard.caught_up, member) > 0;
}

int tolerated_failures(const Topology& topology, const ShardView& shard) {
  const std::vector<ReplicaId>& voters = shard.shape.members.voters;
  const auto voting = std::ranges::count_if(
      voters, [&](ReplicaId voter) { return can_vote(topology, shard, voter); });
  return static_cast<int>(voting) - static_cast<int>(quorum_of(voters.size()));
}

bool survives_zone_loss(const Topology& topology, const ShardView& shard) {
  const std::vector<ReplicaId>& voters = shard.shape.members.voters;
  const auto zone = [&](ReplicaId voter) { return zone_of(topology, node_of(voter)); };
  return std::ranges::all_of(voters, [&](ReplicaId voter) {
    const auto inside = static_cast<std::size_t>(std::ranges::count(voters, zone(voter), zone));
    return zone(voter).empty() || voters.size() - inside >= quorum_of(voters.size());
  });
}

std::string_view zone_of(const Topology& topology, NodeId node) {
  const NodeView* const view = topology.node(node);
  return view == nullptr ? std::string_view() : view->entry.zone;
}

ZoneCount::ZoneCount(std::size_t voters)
    : limit_(std::max(1, (static_cast<int>(voters) - 1) / 2)) {}

int ZoneCount::excess(std::string_view zone, int added) const {
  if (zone.empty()) return 0;
  return std::max(0, static_cast<int>(std::ranges::count(zones_, zone)) + added - limit_);
}

}  // namespace ashlar::cluster
