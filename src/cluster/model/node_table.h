// The cluster's nodes, as the meta group stores them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "cluster/model/shard_state.h"
#include "net/stream.h"

namespace ashlar::cluster {

inline constexpr std::string_view kNodeTableKey = "nodes";
inline constexpr std::size_t kReplicasPerShard = 3;  // by default
inline constexpr int kMostShards = 1024;
// From this format version on, zones and the number of replicas are stored.
inline constexpr uint64_t kPlacementFormat = 5;

constexpr bool is_replica_count(uint64_t count) {
  return count == 3 || count == 5;
}

enum class NodeState : unsigned char {
  kActive,
  kLeaving,  // its replicas move to other nodes
  kRemoved,  // it has none left, and is refused
};

struct NodeEntry {
  friend bool operator==(const NodeEntry&, const NodeEntry&) = default;

  net::Address address;   // of its cluster port
  uint64_t instance = 0;  // random for each folder
  NodeState state = NodeState::kActive;
  // It leads nothing as long as it runs under this NodeReport::boot.
  uint64_t drained_boot = 0;
  std::string zone{};  // empty: the node shares no failure domain with another
};

struct NodeTable {
  std::string encode() const;
  static Result<NodeTable> decode(std::string_view bytes);

  friend bool operator==(const NodeTable&, const NodeTable&) = default;

  NodeId next_node = 1;
  GroupId next_group = 1;
  // While there are fewer, the widest shard is split.
  int least_shards = 1;
  std::map<NodeId, NodeEntry> nodes;
  std::size_t replicas = kReplicasPerShard;
};

inline bool is_wildcard(std::string_view host) {
  return host == "0.0.0.0" || host == "::";
}

void append_address(std::string* out, const net::Address& address);
// An invalid one has an empty host.
net::Address read_address(ByteReader* in);

}  // namespace ashlar::cluster
