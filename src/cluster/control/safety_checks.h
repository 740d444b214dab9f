// Refuses an operator's step that would lose a quorum or the last redundancy.
#pragma once

#include "cluster/model/topology.h"

namespace ashlar::cluster {

// Each returns a command's error with the reason. The node is one of the topology's.
using SafetyCheck = Status (*)(const Topology& topology, NodeId node);

// Fails unless every group keeps a quorum once this node and all drained nodes are stopped.
Status check_drain(const Topology& topology, NodeId node);
// Fails unless the other nodes can take the replicas, and then survive one more failure. A node
// that is down adds no redundancy, so the others need only keep a quorum and two copies.
Status check_removal(const Topology& topology, NodeId node);

}  // namespace ashlar::cluster
