// The commands that only a clustered server has, and the coordinators of those that span shards.
#pragma once

#include "cluster/commit/records.h"
#include "cluster/front/cluster_view.h"
#include "cluster/front/slot_router.h"
#include "commands/data/query_steps.h"
#include "server/replica/upgrade.h"

namespace ashlar::cluster {

using redis::ClusterRole;

// CLUSTER, READONLY, ASH.SHARD, and what takes the place of ROLE, WAIT and REPLICAOF.
void add_discovery_commands(redis::CommandTable* table);
// The section Replication of INFO.
redis::InfoFields describe_role(const ClusterView& view);
// SCRIPT LOAD and SCRIPT FLUSH for all nodes.
void add_script_broadcast(redis::CommandTable* table);
// ASH.TURN for all nodes.
void add_turn_broadcast(redis::CommandTable* table);
// ASH.CLUSTER, for operators.
void add_operator_commands(redis::CommandTable* table);
// ASH.META and ASH.RAFT, which nodes send each other.
void add_peer_commands(redis::CommandTable* table);
// ASH.UPGRADE, and what it asks of each node and group.
void add_upgrade_commands(redis::CommandTable* table);
// The nodes that are not removed, with their versions.
redis::UpgradeMembers upgrade_members(const ClusterView& view);

// The commands that fan out to several shards.
// ASH.RANGE, ASH.FIND and the other queries.
void add_fan_out_queries(redis::CommandTable* table);
// ASH.UPDATE and ASH.DELETE.
void add_fan_out_changes(redis::CommandTable* table);
// The keys that an ASH.UPDATE or ASH.DELETE has to change.
Result<std::vector<std::string>> choose_matches(const ClusterView& view, const redis::Call& call);
// ASH.INDEX.
void add_fan_out_indexes(redis::CommandTable* table);
// DBSIZE, SCAN, FLUSHALL and the like.
void add_fan_out_keys(redis::CommandTable* table);
// FUNCTION.
void add_fan_out_functions(redis::CommandTable* table);
// ASH.VERIFY, ASH.COMPACT and ASH.FLUSH.
void add_fan_out_maintenance(redis::CommandTable* table);
// ASH.PART: what these ask of one shard.
void add_part_commands(redis::CommandTable* table);

// For a split or a new index, which a prepared transaction must not meet [2PC-3].
inline Result<std::unique_ptr<Span>> close_shard_to_branches(const ClusterView& view,
                                                             const SlotRange& slots) {
  Patience patience(&view.context.coordinator, {},
                    redis::steady_ns() + Participant::kBranchLeaseNs);
  auto barrier = raise_barrier(patience, slots.first);
  if (!barrier.ok()) return redis::try_again("the shard's transactions have not ended");
  return barrier;
}

// The members, other than `except`, that have no successful reply: "node 2, node 3", or empty.
inline std::string missed_nodes(const ClusterView& view,
                                const std::map<NodeId, ShardClient::Reply>& replies,
                                NodeId except = 0) {
  const auto topology = view.context.directory.topology();
  std::string missed;
  for (const auto& [id, node] : topology->nodes) {
    if (id != except && node.is_active() && !(replies.contains(id) && replies.at(id).ok()))
      missed.append(missed.empty() ? "node " : ", node ").append(std::to_string(id));
  }
  return missed;
}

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

// A ClusterHandlers::wrapper that never runs the command's own handler.
inline auto instead(redis::Handler run) {
  return [run = std::move(run)](const redis::Handler& /*own*/, redis::Call& call) {
    return run(call);
  };
}
// Parses ASH.FIND or one of its relatives, and checks it against the documents of all shards.
Result<redis::query_commands::Query> checked_query(const ClusterView& view,
                                                   const redis::Call& call);

}  // namespace ashlar::cluster
