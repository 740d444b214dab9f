// The cluster as one node sees it. It guides redirections and the balancer; safety never rests on
// it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/reports.h"
#include "replication/versions.h"

namespace ashlar::cluster {

struct NodeView {
  // "host:port" as Redis writes it, without brackets.
  std::string client_address() const {
    return entry.address.host + ":" + std::to_string(report.client_port);
  }
  // Whether it may lead, and get more replicas.
  bool is_fit() const {
    return is_listed && entry.state == NodeState::kActive && is_alive && report.problem.empty() &&
           !is_draining();
  }
  bool is_draining() const { return entry.drained_boot != 0 && entry.drained_boot == report.boot; }

  NodeEntry entry;
  bool is_listed = false;  // in the NodeTable here; otherwise only its address is known
  bool is_alive = false;
  uint64_t changed_ns = 0;                          // when is_alive last changed
  NodeReport report;                                // its progress may be old
  std::optional<replication::Versions> versions{};  // from its last handshake
};

struct ShardView {
  GroupId group = 0;
  Shape shape;        // the newest that a replica has reported
  NodeId leader = 0;  // 0: none serves
  uint64_t leaderless_since_ns = 0;
  std::vector<ReplicaId> caught_up;  // as its leader says
};

struct Topology {
  // Each returns null if there is none.
  const ShardView* of_slot(int slot) const;
  const ShardView* of_group(GroupId group) const;
  const NodeView* node(NodeId id) const;
  // Whether the shards cover all slots.
  bool is_complete() const;

  uint64_t version = 0;
  uint64_t built_ns = 0;
  std::vector<ShardView> shards;  // by their first slot
  ShardView meta;
  std::map<NodeId, NodeView> nodes;
  int least_shards = 1;
};

// Fills in the shards from the nodes' reports. `before` tells since when they have no leader.
void derive_shards(const Topology& before, Topology* topology);

}  // namespace ashlar::cluster
