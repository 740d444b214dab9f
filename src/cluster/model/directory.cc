#include "cluster/model/directory.h"

#include <algorithm>

#include "server/state/client_registry.h"

namespace ashlar::cluster {

Directory::Directory(std::function<void()> changed, std::function<uint64_t()> now_ns)
    : changed_(std::move(changed)),
      now_ns_(now_ns ? std::move(now_ns) : redis::steady_ns),
      topology_(std::make_shared<const Topology>()) {
  topology_ = std::make_shared<const Topology>(build());
}

std::shared_ptr<const Topology> Directory::topology() const {
  const Locked lock(mutex_);
  return topology_;
}

Topology Directory::with_progress() const {
  const Locked lock(mutex_);
  return build();
}

Topology Directory::build() const {
  Topology topology;
  topology.version = topology_->version + 1;
  topology.built_ns = now_ns_();
  topology.nodes = nodes_;
  topology.least_shards = least_shards_;
  topology.replicas = replicas_;
  topology.format_version = format_version_;
  for (auto& [id, node] : topology.nodes) {
    const auto learned = learned_addresses_.find(id);
    if (learned == learned_addresses_.end()) continue;
    node.is_recorded = std::exchange(node.entry.address, learned->second) == learned->second;
    if (!node.versions || node.entry.zone == node.profile.zone) continue;
    node.entry.zone = node.profile.zone;
    if (topology.format_version >= kPlacementFormat) node.is_recorded = false;
  }
  derive_shards(*topology_, &topology);
  return topology;
}

void Directory::publish() {
  topology_ = std::make_shared<const Topology>(build());
  version_ = topology_->version;
}

bool Directory::set_flag(NodeView* node, bool NodeView::* flag, bool value) const {
  const bool was_up = node->is_up();
  if (std::exchange(node->*flag, value) == value) return false;
  if (node->is_up() != was_up) node->changed_ns = now_ns_();
  return true;
}

template <typename Change>
void Directory::update(const Change& change) {
  {
    const Locked lock(mutex_);
    if (!change(nodes_, heard_ns_)) return;
    publish();
  }
  changed_();
}

void Directory::set_table(const NodeTable& table) {
  {
    const Locked lock(mutex_);
    least_shards_ = table.least_shards;
    replicas_ = table.replicas;
  }
  update([&](auto& nodes, auto& /*heard_ns*/) {
    const bool had_table =
        std::ranges::any_of(nodes, [](const auto& node) { return node.second.is_listed; });
    for (const auto& [id, entry] : table.nodes) {
      NodeView& node = nodes[id];
      if (!node.is_listed && (had_table || id == newcomer_)) node.joined_ns = now_ns_();
      if (entry.state == NodeState::kRemoved) node = {};
      if (node.changed_ns == 0) node.changed_ns = now_ns_();
      node.entry = entry;
      node.is_listed = true;
    }
    return true;
  });
}

Status Directory::learn_node(NodeId id, const net::Address& address,
                             const replication::Versions& versions, const NodeProfile& profile) {
  {
    const Locked lock(mutex_);
    NodeView& node = nodes_[id];
    net::Address& learned = learned_addresses_[id];
    if (learned == address && node.versions == versions && node.profile == profile) return {};
    if (learned != address && node.versions && node.is_alive) {
      return Status::busy("node " + std::to_string(id) + " is already running at " +
                          learned.to_string());
    }
    learned = address;
    node.versions = versions;
    node.profile = profile;
    publish();
  }
  changed_();
  return {};
}

void Directory::learn_address(NodeId id, const net::Address& address) {
  {
    const Locked lock(mutex_);
    if (nodes_[id].versions || std::exchange(learned_addresses_[id], address) == address) return;
    publish();
  }
  changed_();
}

void Directory::note_reachable(NodeId id, bool is_reachable) {
  update([&](auto& nodes, auto& /*heard_ns*/) {
    const auto node = nodes.find(id);
    return node != nodes.end() && set_flag(&node->second, &NodeView::is_unreachable, !is_reachable);
  });
}

void Directory::learn_format_version(uint64_t version) {
  const Locked lock(mutex_);
  if (version > format_version_) format_version_ = version;
}

void Directory::take_report(NodeId id, NodeReport report) {
  update([&](auto& nodes, auto& heard_ns) {
    const auto known = nodes.find(id);
    if (known == nodes.end() || known->second.entry.state == NodeState::kRemoved) return false;
    NodeView& node = known->second;
    const bool is_like = node.report.is_like(report);
    node.report = std::move(report);
    heard_ns[id] = now_ns_();
    return set_flag(&node, &NodeView::is_alive, true) || !is_like;
  });
}

void Directory::note_silence(NodeId id) {
  update([&](auto& nodes, auto& /*heard_ns*/) {
    const auto node = nodes.find(id);
    return node != nodes.end() && set_flag(&node->second, &NodeView::is_alive, false);
  });
}

void Directory::check_silence() {
  update([&](auto& nodes, auto& heard_ns) {
    const uint64_t now_ns = now_ns_();
    bool has_changed = false;
    for (auto& [id, node] : nodes) {
      if (node.is_alive && now_ns - heard_ns[id] > kSilenceNs)
        has_changed |= set_flag(&node, &NodeView::is_alive, false);
    }
    return has_changed;
  });
}

}  // namespace ashlar::cluster
