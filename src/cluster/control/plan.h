// Decides the cluster's next change of members, leaders or shards.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cluster/model/topology.h"

namespace ashlar::cluster {

struct Step {
  enum class Action : unsigned char {
    kAdd,       // a learner on the node `target`
    kPromote,   // the learner `target`
    kRemove,    // the member `target`
    kTransfer,  // leadership to the voter `target`
    kSplit,     // the shard, in the middle
    kRetire,    // the node `target`, which has no replica left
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
//   1. Each group gets three sound voters on active nodes. A replica is added as a learner,
//   promoted
//      when it has caught up, and only then is another removed.
//   2. Nodes that are draining, leaving or unwell give up their leaders.
//   3. Shards are split up to the least number.
//   4. One replica at a time moves from the fullest node to the emptiest, while they differ by two.
//   5. Leaders are spread evenly.
//
// A dead node keeps its replicas until it is removed, or another node has room for them.
std::optional<Step> plan_step(const Topology& topology, uint64_t now_ns);

// Whether nothing is being moved, rebuilt, split or removed, and nothing is due.
bool is_settled(const Topology& topology);

}  // namespace ashlar::cluster
