// The commands that only a clustered server has, and the coordinators of those that span shards.
#pragma once

#include "cluster/front/cluster_view.h"
#include "cluster/front/slot_router.h"
#include "server/replica/upgrade.h"

namespace ashlar::cluster {

// CLUSTER, READONLY, ASH.SHARD, and what takes the place of ROLE, WAIT and REPLICAOF.
void add_discovery_commands(redis::CommandTable* table);
// The section Replication of INFO.
redis::InfoFields describe_role(const ClusterView& view);
// SCRIPT LOAD and SCRIPT FLUSH for all nodes.
void add_script_broadcast(redis::CommandTable* table);
// ASH.CLUSTER, for operators.
void add_operator_commands(redis::CommandTable* table);
// ASH.META and ASH.RAFT, which nodes send each other.
void add_peer_commands(redis::CommandTable* table);
// ASH.UPGRADE, and what it asks of each node and group.
void add_upgrade_commands(redis::CommandTable* table);
// The nodes that are not removed, with their versions.
redis::UpgradeMembers upgrade_members(const ClusterView& view);

// The commands that span shards.
// ASH.RANGE, ASH.FIND and the other queries.
void add_wide_queries(redis::CommandTable* table);
// ASH.UPDATE and ASH.DELETE.
void add_wide_changes(redis::CommandTable* table);
// ASH.INDEX.
void add_wide_index_commands(redis::CommandTable* table);
// DBSIZE, SCAN, FLUSHALL and the like.
void add_wide_key_commands(redis::CommandTable* table);
// FUNCTION.
void add_wide_functions(redis::CommandTable* table);
// ASH.VERIFY, ASH.COMPACT and ASH.CLUSTER BACKUP.
void add_wide_maintenance(redis::CommandTable* table);
// ASH.PART: what these ask of one shard.
void add_part_commands(redis::CommandTable* table);

// The text of ASH.CLUSTER STATUS.
std::string describe_status(const ClusterView& view);
// The reply to ASH.CLUSTER STATUS JSON.
std::string status_json(const ClusterView& view);

// Runs on a thread that may wait for other nodes.
inline constexpr redis::CommandFlags kCoordinatorFlags = redis::kClusterOnly | redis::kCoordinates |
                                                         redis::kNoMulti | redis::kNoScript |
                                                         redis::kNoTransaction;

// The view of the node that runs the call.
inline const ClusterView& view_of(const redis::Call& call) {
  return static_cast<const SlotRouter*>(call.session.guard)->view();
}

// A handler that passes the view to `run`.
inline redis::Handler with_view(Status (*run)(const ClusterView&, redis::Call&)) {
  return [run](redis::Call& call) { return run(view_of(call), call); };
}

}  // namespace ashlar::cluster
