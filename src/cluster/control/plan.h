// Decides the cluster's next change of members, leaders or shards.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cluster/model/topology.h"

namespace ashlar::cluster {

struct Step {
  enum class Action : unsigned char {
    kAdd,          // a learner on the node `target`
    kPromote,      // the learner `target`
    kRemove,       // the member `target`
    kTransfer,     // leadership to the voter `target`
    kSplit,        // the shard, in the middle
    kRetire,       // the node `target`, which has no replica left
    kRecord,       // the new address or zone of the node `target`
    kSetReplicas,  // to `target`, which all nodes ask for
  };

  // Such as "shard-3: add a replica on node 4".
  std::string to_string() const;

  friend bool operator==(const Step&, const Step&) = default;

  Action action = Action::kAdd;
  GroupId group = 0;
  uint64_t target = 0;
};

// Nullopt if nothing can be improved now. It depends on nothing but what the nodes report, so any
// node can go on after a crash at any step. In order of urgency:
//
//   1. The table of nodes follows the nodes' settings.
//   2. Each group gets Topology::replicas sound voters on active nodes. A replica is added as a
//      learner, promoted when it has caught up, and only then is another removed.
//   3. Nodes that are draining, leaving or unwell give up their leaders.
//   4. Shards are split up to the least number.
//   5. One replica at a time leaves a zone that has too many of its shard, moves from a dead node
//      to one that has joined since, or moves from the fullest node to the emptiest while they
//      differ by two.
//   6. Leaders are spread evenly.
//
// The replicas of a node that is down for `rebuild_after_ns` count as unsound; with 0 they never
// do.
std::optional<Step> plan_step(const Topology& topology, uint64_t now_ns,
                              uint64_t rebuild_after_ns = 0);

// Whether later steps may give the node a replica of a further shard, or a vote in the meta group.
bool expects_replicas(const Topology& topology, NodeId node);

// Whether the node `self` should now raise the cluster to kCommonFormat: all nodes are up or
// removed, and all groups have leaders. The meta group's leader does it. The other nodes wait a few
// seconds longer, because a leader of release 0.6.0 leaves it to the operator.
bool should_raise_format(const Topology& topology, NodeId self, uint64_t now_ns);

// Whether nothing is being moved, rebuilt, split or removed, and nothing is due.
bool is_settled(const Topology& topology);

}  // namespace ashlar::cluster
