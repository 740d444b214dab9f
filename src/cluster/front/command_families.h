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

// The commands that span shards. `wide` is SlotRouter::wide_commands().
// ASH.RANGE, ASH.FIND and the other queries.
void add_wide_queries(redis::CommandTable* wide, const ClusterView* view);
// ASH.UPDATE and ASH.DELETE.
void add_wide_changes(redis::CommandTable* wide, const ClusterView* view);
// ASH.INDEX.
void add_wide_index_commands(redis::CommandTable* table, redis::CommandTable* wide,
                             const ClusterView* view);
// DBSIZE, SCAN, FLUSHALL and the like, for the slots that this node leads.
void add_wide_key_commands(redis::CommandTable* table, redis::CommandTable* wide,
                           const ClusterView* view);
// ASH.VERIFY, ASH.COMPACT and ASH.CLUSTER BACKUP.
void add_wide_maintenance(redis::CommandTable* table, redis::CommandTable* wide,
                          const ClusterView* view);
// ASH.PART: what these ask of one shard.
void add_part_commands(redis::CommandTable* table, const ClusterView* view);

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
