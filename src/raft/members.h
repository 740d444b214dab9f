// The replicas of a Raft group, and their ids.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/coding.h"

namespace ashlar::raft {

using NodeId = uint32_t;   // from 1; never used again
using GroupId = uint32_t;  // never used again

// Raft's id of a replica: its node, and the log index at about which it was added. A replica that
// is rebuilt gets a new id, so it can never vote twice in a term or break a promise that it has
// lost.
using ReplicaId = uint64_t;

inline constexpr int kNodeIdBits = 20;
inline constexpr NodeId kLargestNodeId = (1U << kNodeIdBits) - 1;

constexpr ReplicaId make_replica_id(NodeId node, uint64_t birth) {
  return birth << kNodeIdBits | node;
}
constexpr NodeId node_of(ReplicaId replica) {
  return static_cast<NodeId>(replica & kLargestNodeId);
}
constexpr uint64_t birth_of(ReplicaId replica) {
  return replica >> kNodeIdBits;
}

struct Members {
  // The voter or learner on that node; 0 if there is none.
  ReplicaId on_node(NodeId node) const;
  bool has_voter(ReplicaId replica) const;
  bool has(ReplicaId replica) const { return on_node(node_of(replica)) == replica; }
  std::vector<ReplicaId> all() const;

  // As ashlar_raft.h has them.
  void append_to(std::string* out) const;
  static Members read(ByteReader* in);

  friend bool operator==(const Members&, const Members&) = default;

  std::vector<ReplicaId> voters;
  std::vector<ReplicaId> learners;
};

void append_ids(std::string* out, const std::vector<ReplicaId>& ids);
std::vector<ReplicaId> read_ids(ByteReader* in);

}  // namespace ashlar::raft
