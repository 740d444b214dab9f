// What each node tells all others about itself, a few times a second and after a change.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/node_table.h"

namespace ashlar::cluster {

struct ReplicaReport {
  // Whether they differ in no more than progress.
  bool is_like(const ReplicaReport& other) const;

  GroupId group = 0;
  ReplicaId replica = 0;
  uint64_t term = 0;        // 0 if it takes no part in Raft
  bool is_serving = false;  // it leads, and has applied all earlier terms
  bool is_damaged = false;  // it has to be rebuilt
  Shape shape;              // as of its applied index
  // Of a leader: the members that have nearly all entries.
  std::vector<ReplicaId> caught_up;

  uint64_t applied_index = 0;
  // While it receives a snapshot.
  uint64_t copied_bytes = 0;
  uint64_t total_bytes = 0;
};

struct NodeReport {
  std::string encode() const;
  static Result<NodeReport> decode(std::string_view bytes);
  bool is_like(const NodeReport& other) const;
  // Null if it has none.
  const ReplicaReport* find(GroupId group) const;
  // Sets a problem with which the node still votes and stores entries, such as a wrong clock. Does
  // nothing if `reason` is empty or a problem is set already.
  void decline_leadership(std::string_view reason);
  // Whether the problem is of that kind.
  bool only_declines() const;

  uint64_t boot = 0;  // random for each process
  uint16_t client_port = 0;
  // Why it should not lead or get more replicas; empty if it is well.
  std::string problem;
  std::vector<ReplicaReport> replicas;

  uint64_t now_ms = 0;
};

}  // namespace ashlar::cluster
