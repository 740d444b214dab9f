#include "cluster/model/topology.h"

#include <algorithm>
#include <utility>

namespace ashlar::cluster {
namespace {

int first_slot(const ShardView& shard) {
  return shard.shape.slots.first;
}

void take_newer(const Shape& reported, Shape* known) {
  if (reported.slots_index > known->slots_index) {
    known->slots = reported.slots;
    known->slots_index = reported.slots_index;
    known->has_foreign_keys = reported.has_foreign_keys;
  } else if (reported.slots_index == known->slots_index && !reported.has_foreign_keys) {
    known->has_foreign_keys = false;
  }
  if (reported.members_index > known->members_index) {
    known->members = reported.members;
    known->members_index = reported.members_index;
  }
}

}  // namespace

const ShardView* Topology::of_slot(int slot) const {
  const auto next = std::ranges::upper_bound(shards, slot, {}, first_slot);
  return next != shards.begin() && (next - 1)->shape.slots.contains(slot) ? &*(next - 1) : nullptr;
}

const ShardView* Topology::of_group(GroupId group) const {
  if (group == kMetaGroup) return &meta;
  const auto found = std::ranges::find(shards, group, &ShardView::group);
  return found == shards.end() ? nullptr : &*found;
}

const NodeView* Topology::node(NodeId id) const {
  const auto found = nodes.find(id);
  return found == nodes.end() ? nullptr : &found->second;
}

bool Topology::is_complete() const {
  int covered = 0;
  for (const ShardView& shard : shards) covered += shard.shape.slots.size();
  return covered == kSlotCount;
}

bool Topology::has_older_node() const {
  return std::ranges::any_of(nodes, [](const auto& node) {
    return node.second.profile.is_older && node.second.entry.state != NodeState::kRemoved;
  });
}

bool Topology::has_all_leaders() const {
  return is_complete() && std::ranges::count(shards, NodeId{0}, &ShardView::leader) == 0;
}

std::vector<const ShardView*> Topology::groups() const {
  std::vector<const ShardView*> all;
  all.reserve(shards.size() + 1);
  for (const ShardView& shard : shards) all.push_back(&shard);
  all.push_back(&meta);
  return all;
}

void derive_shards(const Topology& before, Topology* topology) {
  std::map<GroupId, ShardView> groups{{kMetaGroup, {}}};
  std::map<GroupId, uint64_t> leader_terms;
  for (const auto& [id, node] : topology->nodes) {
    for (const ReplicaReport& replica : node.report.replicas) {
      ShardView& shard = groups[replica.group];
      take_newer(replica.shape, &shard.shape);
      if (!replica.is_serving || !node.is_alive || replica.term < leader_terms[replica.group])
        continue;
      leader_terms[replica.group] = replica.term;
      shard.leader = id;
      shard.caught_up = replica.caught_up;
    }
  }
  std::map<GroupId, uint64_t> leaderless{{kMetaGroup, before.meta.leaderless_since_ns}};
  for (const ShardView& shard : before.shards) leaderless[shard.group] = shard.leaderless_since_ns;
  for (auto& [group, shard] : groups) {
    shard.group = group;
    const uint64_t since_ns = leaderless[group];
    if (shard.leader == 0)
      shard.leaderless_since_ns = since_ns != 0 ? since_ns : topology->built_ns;
    if (group == kMetaGroup) {
      topology->meta = std::move(shard);
    } else if (!shard.shape.slots.empty()) {
      topology->shards.push_back(std::move(shard));
    }
  }
  std::ranges::sort(topology->shards, {}, first_slot);
  // A split gives away the upper part, and its parent's reports may not say so yet.
  for (std::size_t i = 1; i < topology->shards.size(); ++i) {
    int& last = topology->shards[i - 1].shape.slots.last;
    last = std::min(last, first_slot(topology->shards[i]) - 1);
  }
}

}  // namespace ashlar::cluster
