// ASH.CLUSTER STATUS, as tables for people and as JSON for programs.
#include <algorithm>
#include <string>
#include <vector>

#include "base/json_object.h"
#include "base/printable.h"
#include "cluster/control/balancer.h"
#include "cluster/control/redundancy.h"
#include "cluster/front/command_families.h"

namespace ashlar::cluster::status_text {
namespace {

using Row = std::vector<std::string>;

std::string align(const std::vector<Row>& rows) {
  std::vector<std::size_t> widths(rows.front().size());
  for (const Row& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const Row& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i)
      text.append(row[i]).append(widths[i] + 2 - row[i].size(), ' ');
    text.erase(text.find_last_not_of(' ') + 1).append("\n");
  }
  return text;
}

std::string problem_of(const NodeView& node) {
  if (!node.is_alive) return {};
  return node.is_unreachable ? "unreachable at its cluster address"
                             : printable(node.report.problem);
}

std::string state_of(const NodeView& node) {
  std::string state = node.is_up() ? "up" : "down";
  if (node.entry.state == NodeState::kLeaving) state += ", leaving";
  if (node.is_draining()) state += ", drained";
  if (!node.entry.zone.empty()) state += ", zone " + node.entry.zone;
  const std::string problem = problem_of(node);
  return problem.empty() ? state : state + ", " + problem;
}

// Where the cluster falls short of what --zone and --replicas ask for.
std::vector<std::string> warnings_of(const Topology& topology) {
  std::vector<std::string> warnings;
  const auto survives = [&](const ShardView* shard) {
    return survives_zone_loss(topology, *shard);
  };
  if (!std::ranges::all_of(topology.groups(), survives))
    warnings.emplace_back("the loss of one zone would lose a quorum");
  for (const auto& [id, node] : topology.nodes) {
    const std::size_t asked = node.profile.replicas;
    if (!node.is_active() || asked == 0 || asked == topology.replicas) continue;
    warnings.push_back("node " + std::to_string(id) + " has --replicas " + std::to_string(asked) +
                       ", which takes effect once all nodes run with it");
  }
  return warnings;
}

uint64_t count_replicas(const Topology& topology, NodeId id) {
  return static_cast<uint64_t>(std::ranges::count_if(topology.shards, [id](const ShardView& shard) {
    return shard.shape.members.on_node(id) != 0;
  }));
}

uint64_t count_leads(const Topology& topology, NodeId id) {
  return static_cast<uint64_t>(std::ranges::count(topology.shards, id, &ShardView::leader));
}

std::vector<Row> node_rows(const Topology& topology, NodeId self) {
  std::vector<Row> rows{{"node", "clients", "cluster", "replicas", "leads", "state"}};
  for (const auto& [id, node] : topology.nodes) {
    if (node.entry.state == NodeState::kRemoved) continue;
    rows.push_back({std::to_string(id) + (id == self ? "*" : ""),
                    node.report.client_port == 0 ? "-" : node.client_address(),
                    node.entry.address.to_string(), std::to_string(count_replicas(topology, id)),
                    std::to_string(count_leads(topology, id)), state_of(node)});
  }
  return rows;
}

// Empty if the member is well.
std::string progress_of(const Topology& topology, const ShardView& shard, ReplicaId member) {
  const NodeView* const node = topology.node(node_of(member));
  if (node == nullptr || !node->is_up()) return "is down";
  const ReplicaReport* const replica = node->report.find(shard.group);
  if (replica == nullptr || replica->replica != member) return "waits for a snapshot";
  if (replica->is_damaged) return "is damaged";
  if (replica->total_bytes != 0) {
    return "has " + std::to_string(100 * replica->copied_bytes / replica->total_bytes) +
           "% of a snapshot of " + std::to_string(replica->total_bytes >> 20) + " MiB";
  }
  const bool lags = shard.leader != 0 && std::ranges::count(shard.caught_up, member) == 0;
  return lags ? "catches up at " + std::to_string(replica->applied_index) : "";
}

std::string list_nodes(const std::vector<ReplicaId>& members) {
  std::string text;
  for (const ReplicaId member : members)
    text += (text.empty() ? "" : ",") + std::to_string(node_of(member));
  return text.empty() ? "-" : text;
}

// Null without a leader.
const ReplicaReport* leader_report(const Topology& topology, const ShardView& shard) {
  const NodeView* const leader = topology.node(shard.leader);
  return leader == nullptr ? nullptr : leader->report.find(shard.group);
}

std::string notes_of(const Topology& topology, const ShardView& shard) {
  std::string notes = shard.shape.has_foreign_keys ? "deletes the keys of its other half" : "";
  for (const ReplicaId member : shard.shape.members.all()) {
    const std::string progress = progress_of(topology, shard, member);
    if (!progress.empty())
      notes +=
          (notes.empty() ? "node " : "; node ") + std::to_string(node_of(member)) + " " + progress;
  }
  return notes;
}

Row shard_row(const Topology& topology, const ShardView& shard) {
  const ReplicaReport* const led = leader_report(topology, shard);
  const bool is_meta = shard.group == kMetaGroup;
  return {is_meta ? "meta" : std::to_string(shard.group),
          is_meta ? "-" : shard.shape.slots.to_string(),
          led == nullptr ? "none" : std::to_string(shard.leader),
          list_nodes(shard.shape.members.voters),
          list_nodes(shard.shape.members.learners),
          led == nullptr ? "-" : std::to_string(led->term),
          led == nullptr ? "-" : std::to_string(led->applied_index),
          notes_of(topology, shard)};
}

std::string node_json(const Topology& topology, NodeId id, const NodeView& node) {
  JsonObject json;
  json.add("id", uint64_t{id});
  json.raw("client_address",
           node.report.client_port == 0 ? "null" : json_quoted(node.client_address()));
  json.add("cluster_address", node.entry.address.to_string());
  json.add("replicas", count_replicas(topology, id));
  json.add("leads", count_leads(topology, id));
  json.add("up", node.is_up());
  json.add("leaving", node.entry.state == NodeState::kLeaving);
  json.add("drained", node.is_draining());
  json.add("problem", problem_of(node));
  json.raw("zone", node.entry.zone.empty() ? "null" : json_quoted(node.entry.zone));
  return json.finish();
}

std::string shard_json(const Topology& topology, const ShardView& shard) {
  const auto array_of = [](const std::vector<ReplicaId>& members) {
    return members.empty() ? "[]" : "[" + list_nodes(members) + "]";
  };
  const ReplicaReport* const led = leader_report(topology, shard);
  JsonObject json;
  if (shard.group != kMetaGroup) {
    json.add("id", uint64_t{shard.group});
    json.add("first_slot", static_cast<uint64_t>(shard.shape.slots.first));
    json.add("last_slot", static_cast<uint64_t>(shard.shape.slots.last));
  }
  json.raw("leader", led == nullptr ? "null" : std::to_string(shard.leader));
  json.raw("voters", array_of(shard.shape.members.voters));
  json.raw("learners", array_of(shard.shape.members.learners));
  json.raw("term", led == nullptr ? "null" : std::to_string(led->term));
  json.raw("applied", led == nullptr ? "null" : std::to_string(led->applied_index));
  json.add("notes", notes_of(topology, shard));
  return json.finish();
}

}  // namespace
}  // namespace ashlar::cluster::status_text

namespace ashlar::cluster {

std::string describe_status(const ClusterView& view) {
  namespace text = status_text;
  if (view.self() == 0)
    return "This node belongs to no cluster yet; its log says what it waits for.\n";
  const Topology topology = view.context.directory.with_progress();
  std::vector<text::Row> shards{
      {"shard", "slots", "leader", "voters", "learners", "term", "applied", "notes"}};
  for (const ShardView& shard : topology.shards) shards.push_back(text::shard_row(topology, shard));
  shards.push_back(text::shard_row(topology, topology.meta));
  const std::optional<Step> step = next_step(view.context, topology);
  const std::string outlook = is_settled(topology) ? "settled"
                              : step               ? "next: " + step->to_string()
                                                   : "not settled";
  std::string warnings;
  for (const std::string& warning : text::warnings_of(topology))
    warnings.append("warning: ").append(warning).append("\n");
  return text::align(text::node_rows(topology, view.self())) + "\n" + text::align(shards) + "\n" +
         warnings + outlook + "\n";
}

std::string status_json(const ClusterView& view) {
  const bool is_member = view.self() != 0;
  const Topology topology = is_member ? view.context.directory.with_progress() : Topology();
  std::string nodes;
  for (const auto& [id, node] : topology.nodes) {
    if (node.entry.state == NodeState::kRemoved) continue;
    nodes.append(nodes.empty() ? "" : ",").append(status_text::node_json(topology, id, node));
  }
  std::string shards;
  for (const ShardView& shard : topology.shards) {
    shards.append(shards.empty() ? "" : ",").append(status_text::shard_json(topology, shard));
  }
  const bool settled = is_member && is_settled(topology);
  const std::optional<Step> step =
      is_member && !settled ? next_step(view.context, topology) : std::nullopt;
  JsonObject json;
  json.raw("self", is_member ? std::to_string(view.self()) : "null");
  json.raw("nodes", "[" + nodes + "]");
  json.raw("shards", "[" + shards + "]");
  json.raw("meta", is_member ? status_text::shard_json(topology, topology.meta) : "null");
  json.add("settled", settled);
  json.raw("next_step", step ? json_quoted(step->to_string()) : "null");
  json.add("replicas", uint64_t{topology.replicas});
  std::string warnings;
  for (const std::string& warning : status_text::warnings_of(topology))
    warnings.append(warnings.empty() ? "" : ",").append(json_quoted(warning));
  json.raw("warnings", "[" + warnings + "]");
  return json.finish();
}

}  // namespace ashlar::cluster
