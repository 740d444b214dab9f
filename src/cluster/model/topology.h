// The cluster as one node sees it. It guides redirections and the balancer; safety never rests on
// it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/node_profile.h"
#include "cluster/model/reports.h"
#include "replication/versions.h"

namespace ashlar::cluster {

struct NodeView {
  // Where clients are redirected to.
  net::Address announced_address() const {
    const net::Address& announced = profile.announced;
    return {announced.host.empty() ? entry.address.host : announced.host,
            announced.port == 0 ? report.client_port : announced.port};
  }
  // The announced "host:port" as Redis writes it, without brackets.
  std::string client_address() const {
    const net::Address address = announced_address();
    return address.host + ":" + std::to_string(address.port);
  }
  // Whether messages pass in both directions.
  bool is_up() const { return is_alive && !is_unreachable; }
  bool is_active() const { return is_listed && entry.state == NodeState::kActive; }
  // Whether it may lead.
  bool is_fit() const { return is_active() && is_up() && report.problem.empty() && !is_draining(); }
  bool is_draining() const { return entry.drained_boot != 0 && entry.drained_boot == report.boot; }

  NodeEntry entry;          // with the address and zone of its last handshake
  bool is_listed = false;   // in the NodeTable here; otherwise only its address is known
  bool is_alive = false;    // its reports arrive
  uint64_t changed_ns = 0;  // when is_up() last changed
  NodeReport report;        // its progress may be old
  std::optional<replication::Versions> versions{};  // from its last handshake
  NodeProfile profile{};                            // from its last handshake
  bool is_unreachable = false;                      // the last attempt to connect to it has failed
  bool is_recorded = true;  // the NodeTable has its present address and zone
  uint64_t joined_ns = 0;   // 0 if it joined before this process started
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
  // Whether they also have a leader each.
  bool has_all_leaders() const;
  // Whether a node that is not removed is known to run release 0.6.0.
  bool has_older_node() const;
  // The shards, and then the meta group.
  std::vector<const ShardView*> groups() const;

  uint64_t version = 0;
  uint64_t built_ns = 0;
  std::vector<ShardView> shards;  // by their first slot
  ShardView meta;
  std::map<NodeId, NodeView> nodes;
  int least_shards = 1;
  std::size_t replicas = kReplicasPerShard;
  uint64_t format_version = kBaselineFormat;
};

// Fills in the shards from the nodes' reports. `before` tells since when they have no leader.
void derive_shards(const Topology& before, Topology* topology);

}  // namespace ashlar::cluster
