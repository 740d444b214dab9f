// How many failures of nodes and zones a Raft group survives.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "cluster/model/topology.h"

namespace ashlar::cluster {

constexpr std::size_t quorum_of(std::size_t voters) {
  return voters / 2 + 1;
}

// Whether the node is up and can store entries. One damaged replica does not count against it.
bool is_working(const NodeView& node);
bool votes_in(const ShardView& shard, NodeId node);
// A damaged replica goes on voting if its log is sound.
bool can_vote(const Topology& topology, const ShardView& shard, ReplicaId member);
// Whether the member is up, and its leader reports that it has nearly all entries.
bool has_caught_up(const Topology& topology, const ShardView& shard, ReplicaId member);
// How many more voters the group can lose; negative if it has no quorum.
int tolerated_failures(const Topology& topology, const ShardView& shard);
// False if the voters outside some named zone are no quorum.
bool survives_zone_loss(const Topology& topology, const ShardView& shard);
// Empty if the node has no zone, or is unknown.
std::string_view zone_of(const Topology& topology, NodeId node);

// The zones of one group's replicas. It refers to the names that it is given. Each replica with an
// empty name is alone in its zone.
class ZoneCount {
 public:
  // `voters` is the number that the group should have.
  explicit ZoneCount(std::size_t voters);

  void add(std::string_view zone) { zones_.push_back(zone); }
  // By how many replicas the zone would exceed a minority of the voters, if it got `added` more.
  int excess(std::string_view zone, int added = 0) const;

 private:
  int limit_;
  std::vector<std::string_view> zones_;
};

}  // namespace ashlar::cluster
