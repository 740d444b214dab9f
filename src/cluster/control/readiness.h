// Whether this node does its part in the cluster, for /readyz.
#pragma once

#include <atomic>
#include <cstdint>

#include "cluster/model/topology.h"

namespace ashlar::cluster {

// Whether a cut link may be what keeps this node from a shard's leader.
bool misses_a_leader(const Topology& topology, NodeId self);

// After its start, and after a fault of its own, a node is ready once all replicas that it should
// have are caught up and vote. It then stays ready while it takes over further replicas, so the
// failure of one node makes no other unready. A shard without a quorum counts against no node.
//
// Threads: any.
class Readiness {
 public:
  // kBusy has the reason, which names no path. To be called also after each change of the topology.
  Status check(const Topology& topology, NodeId self, uint64_t now_ns) const;

 private:
  mutable std::atomic<bool> was_ready_{false};
};

}  // namespace ashlar::cluster
