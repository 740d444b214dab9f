// Metrics of a node's Raft groups, and of the cluster as the node sees it.
#include <algorithm>

#include "cluster/control/redundancy.h"
#include "web/engine_shards.h"
#include "web/metrics_sources.h"

namespace ashlar::web::cluster_metrics {
namespace {

using cluster::Topology;

void add_raft(const cluster::Replica& replica, MetricSet* metrics) {
  const uint64_t applied = replica.state().applied_index;
  const cluster::Replica::RaftProgress& raft = replica.raft_progress;
  metrics->gauge("raft_is_leader", replica.leadership.serves(),
                 "Whether this node leads the shard and serves its clients.");
  metrics->gauge("raft_term", raft.term, "The replica's Raft term.");
  metrics->gauge("raft_commit_index", std::max(raft.commit_index.load(), applied),
                 "The last Raft entry that the replica knows to be committed.");
  metrics->gauge("raft_applied_index", applied, "The last Raft entry in the replica's database.");
  metrics->counter("raft_leader_changes_total", raft.leader_changes,
                   "Elections of a leader that the replica has seen.");
  metrics->gauge("raft_receiving_snapshot", replica.is_receiving.load(),
                 "Whether the replica receives a snapshot.");
  metrics->gauge("raft_replica_failed", !replica.problem().ok(),
                 "Whether the replica is damaged or cannot apply entries.");
}

void add_shard(const Topology& topology, const cluster::ShardView& shard, MetricSet* metrics) {
  const std::vector<cluster::ReplicaId>& voters = shard.shape.members.voters;
  const auto is_up = [&](cluster::ReplicaId voter) {
    const cluster::NodeView* const node = topology.node(cluster::node_of(voter));
    return node != nullptr && node->is_up();
  };
  metrics->gauge("cluster_shard_leader", shard.leader, "The node that leads the shard; 0 if none.");
  metrics->gauge("cluster_shard_voters", voters.size(), "The shard's voting replicas.");
  metrics->gauge("cluster_shard_voters_up", std::ranges::count_if(voters, is_up),
                 "Those of them whose nodes are up.");
  metrics->gauge("cluster_shard_tolerated_failures",
                 std::max(0, tolerated_failures(topology, shard)),
                 "How many more voters the shard can lose.");
  metrics->gauge("cluster_shard_survives_zone_loss", survives_zone_loss(topology, shard),
                 "0 if the loss of one zone would lose the shard's quorum.");
}

void add_totals(const Topology& topology, MetricSet* metrics) {
  std::size_t nodes = 0;
  std::size_t nodes_down = 0;
  for (const auto& [id, node] : topology.nodes) {
    if (node.entry.state == cluster::NodeState::kRemoved) continue;
    ++nodes;
    nodes_down += node.is_up() ? 0 : 1;
    metrics->gauge("cluster_node_up", node.is_up(),
                   "Whether this node and that one reach each other.",
                   {{"node", std::to_string(id)}});
  }
  metrics->gauge("cluster_nodes", nodes, "Nodes of the cluster.");
  metrics->gauge("cluster_nodes_down", nodes_down, "Nodes that this one does not hear or reach.");
  metrics->gauge("cluster_replicas", topology.replicas, "Voters that each shard should have.");
  metrics->gauge("cluster_shards", topology.shards.size(), "Shards of the cluster.");
  metrics->gauge("cluster_shards_down",
                 std::ranges::count(topology.shards, 0U, &cluster::ShardView::leader),
                 "Shards for which this node knows no leader.");
}

Status check_replicas(const cluster::ClusterView& view) {
  for (const auto& replica : view.replicas()) {
    const std::string name = "the replica of shard " + shard_label(replica->group);
    if (!replica->problem().ok()) return Status::busy(name + " has failed; see the server's log");
    if (replica->is_receiving && replica->state().shape.members.has_voter(replica->id))
      return Status::busy(name + " is copying its leader");
  }
  return {};
}

void add_gateway_queue(const cluster::TransactionCounters& counters, MetricSet* metrics) {
  metrics->gauge("gateway_queued_requests", counters.queued.load(),
                 "Requests that wait to begin on this gateway.");
  metrics->counter("gateway_queue_wait_seconds_total",
                   static_cast<double>(counters.queue_wait_ns) / 1e9,
                   "How long requests have waited before they began.");
  metrics->counter("gateway_batched_requests_total", counters.batched,
                   "Queued requests that have shared a transaction with others.");
  metrics->counter("gateway_dropped_requests_total", counters.dropped,
                   "Queued requests that did not run because their clients had left.");
  metrics->counter("gateway_refused_requests_total", counters.refused,
                   "Queued requests that got TRYAGAIN after 15 seconds.");
}

void add_transactions(const cluster::ClusterView& view, MetricSet* metrics) {
  const cluster::TransactionCounters& counters = view.context.coordinator.counters;
  metrics->counter("cluster_forwarded_requests_total", counters.forwarded,
                   "Requests that this gateway has sent to one shard.");
  metrics->counter("cluster_transaction_commits_total", counters.commits,
                   "Transactions across shards that this node has committed.");
  metrics->counter(
      "cluster_transaction_conflicts_total", counters.conflicts,
      "Transactions of gateways that failed because a watched or read key had changed.");
  metrics->counter("cluster_transaction_restarts_total", counters.restarts,
                   "Attempts that were repeated because of a lock or a change of leader.");
  metrics->counter("cluster_cuts_total", counters.cuts,
                   "Snapshots of all shards that this node has taken.");
  metrics->counter("cluster_lock_waits_total", counters.lock_waits,
                   "Transactions that have waited for locks on this node's shards.");
  metrics->counter("cluster_lock_wait_seconds_total",
                   static_cast<double>(counters.lock_wait_ns) / 1e9, "How long they have waited.");
  metrics->counter("cluster_lock_timeouts_total", counters.lock_timeouts,
                   "Those waits that were given up after 5 seconds.");
  const uint64_t now_ns = view.context.env.monotonic_ns();
  uint64_t oldest_ns = now_ns;
  for (const auto& replica : view.replicas()) {
    if (const uint64_t since_ns = replica->participant.oldest_prepared_ns(); since_ns != 0)
      oldest_ns = std::min(oldest_ns, since_ns);
  }
  metrics->gauge("cluster_oldest_prepared_seconds", static_cast<double>(now_ns - oldest_ns) / 1e9,
                 "For how long a transaction has been prepared on one of this node's shards.");
}

}  // namespace
}  // namespace ashlar::web::cluster_metrics

namespace ashlar::web {

void add_cluster_metrics(const redis::ServerState& server, MetricSet* metrics) {
  const cluster::ClusterView& view = slot_router_of(server)->view();
  const auto topology = view.context.directory.topology();
  metrics->gauge("cluster_node_id", view.self(), "This node's number; 0 until it has joined.");
  metrics->gauge("cluster_clock_offset_seconds",
                 static_cast<double>(view.context.clock.error_ms()) / 1000,
                 "How far this node's clock is ahead of the majority's.");
  metrics->gauge("cluster_clock_wrong", view.context.clock.is_off(),
                 "Whether this node avoids leading because of its clock.");
  metrics->gauge("cluster_disk_full", view.context.space.is_full(),
                 "Whether this node keeps its remaining disk space for deletions.");
  cluster_metrics::add_totals(*topology, metrics);
  cluster_metrics::add_transactions(view, metrics);
  cluster_metrics::add_gateway_queue(view.context.coordinator.counters, metrics);
  const auto add_shard = [&](const cluster::ShardView& shard) {
    metrics->set_shard(shard_label(shard.group));
    cluster_metrics::add_shard(*topology, shard, metrics);
  };
  std::ranges::for_each(topology->shards, add_shard);
  add_shard(topology->meta);
  for (const auto& replica : view.replicas()) {
    metrics->set_shard(shard_label(replica->group));
    cluster_metrics::add_raft(*replica, metrics);
  }
  metrics->set_shard("");
}

Status check_cluster(const redis::ServerState& server) {
  const cluster::ClusterView& view = slot_router_of(server)->view();
  if (view.self() == 0) return Status::busy("the node belongs to no cluster yet");
  ASHLAR_TRY(cluster_metrics::check_replicas(view));
  const auto topology = view.context.directory.topology();
  return view.readiness.check(*topology, view.self(), redis::steady_ns());
}

}  // namespace ashlar::web
