// The commands that only a clustered server has.
#pragma once

#include "cluster/front/cluster_view.h"

namespace ashlar::cluster {

// CLUSTER, READONLY, ASH.SHARD, and what takes the place of ROLE, WAIT and REPLICAOF.
void add_discovery_commands(redis::CommandTable* table, const ClusterView* view);
// SCRIPT LOAD and SCRIPT FLUSH for all nodes, among the router's wide commands.
void add_script_broadcast(redis::CommandTable* wide, const ClusterView* view);
// ASH.CLUSTER, for operators.
void add_operator_commands(redis::CommandTable* table, const ClusterView* view);
// ASH.META and ASH.RAFT, which nodes send each other.
void add_peer_commands(redis::CommandTable* table, const ClusterView* view);

// The text of ASH.CLUSTER STATUS.
std::string describe_status(const ClusterView& view);

// Runs on a thread that may wait for other nodes.
inline constexpr uint32_t kCoordinatorFlags =
    redis::kCoordinates | redis::kNoMulti | redis::kNoScript | redis::kNoTransaction;

// A handler that passes the view to `run`.
inline redis::Handler with_view(const ClusterView* view,
                                Status (*run)(const ClusterView&, redis::Call&)) {
  return [view, run](redis::Call& call) { return run(*view, call); };
}

}  // namespace ashlar::cluster
