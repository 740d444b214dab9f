#include "cluster/model/directory.h"

#include "server/state/client_registry.h"

namespace ashlar::cluster {
namespace {

// Returns whether that is a change.
bool set_alive(NodeView* node, bool is_alive) {
  if (std::exchange(node->is_alive, is_alive) == is_alive) return false;
  node->changed_ns = redis::steady_ns();
  return true;
}

}  // namespace

Directory::Directory(std::function<void()> changed)
    : changed_(std::move(changed)), topology_(std::make_shared<const Topology>()) {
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

std::optional<uint64_t> Directory::clock_of(NodeId id) const {
  const Locked lock(mutex_);
  const auto node = nodes_.find(id);
  if (node == nodes_.end() || !node->second.is_alive) return std::nullopt;
  return node->second.report.now_ms + (redis::steady_ns() - heard_ns_.at(id)) / 1'000'000;
}

Topology Directory::build() const {
  Topology topology;
  topology.version = topology_->version + 1;
  topology.built_ns = redis::steady_ns();
  topology.nodes = nodes_;
  topology.least_shards = least_shards_;
  derive_shards(*topology_, &topology);
  return topology;
}

template <typename Change>
void Directory::update(const Change& change) {
  {
    const Locked lock(mutex_);
    if (!change(nodes_, heard_ns_)) return;
    topology_ = std::make_shared<const Topology>(build());
    version_ = topology_->version;
  }
  changed_();
}

void Directory::set_table(const NodeTable& table) {
  {
    const Locked lock(mutex_);
    least_shards_ = table.least_shards;
  }
  update([&](auto& nodes, auto& /*heard_ns*/) {
    for (const auto& [id, entry] : table.nodes) {
      NodeView& node = nodes[id];
      if (entry.state == NodeState::kRemoved) node = {};
      if (node.changed_ns == 0) node.changed_ns = redis::steady_ns();
      node.entry = entry;
      node.is_listed = true;
    }
    return true;
  });
}

void Directory::learn_node(NodeId id, const net::Address& address,
                           const replication::Versions& versions) {
  update([&](auto& nodes, auto& /*heard_ns*/) {
    const auto [node, is_new] = nodes.try_emplace(id);
    if (is_new) node->second.entry.address = address;
    return std::exchange(node->second.versions, versions) != versions;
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
    heard_ns[id] = redis::steady_ns();
    return set_alive(&node, true) || !is_like;
  });
}

void Directory::note_silence(NodeId id) {
  update([&](auto& nodes, auto& /*heard_ns*/) {
    const auto node = nodes.find(id);
    return node != nodes.end() && set_alive(&node->second, false);
  });
}

void Directory::check_silence() {
  update([&](auto& nodes, auto& heard_ns) {
    const uint64_t now_ns = redis::steady_ns();
    bool has_changed = false;
    for (auto& [id, node] : nodes) {
      if (node.is_alive && now_ns - heard_ns[id] > kSilenceNs)
        has_changed |= set_alive(&node, false);
    }
    return has_changed;
  });
}

}  // namespace ashlar::cluster
