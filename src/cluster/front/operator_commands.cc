// ASH.CLUSTER: status, and the removal, replacement and draining of nodes, and splits. Any node
// takes them. Moves go on in the background; STATUS shows how far they are.
#include <algorithm>
#include <chrono>

#include "cluster/control/balancer.h"
#include "cluster/control/safety_checks.h"
#include "cluster/front/command_families.h"

namespace ashlar::cluster::operator_commands {
namespace {

using redis::Call;
using redis::command_error;

constexpr std::chrono::seconds kDrainTime{30};
// An election, or a replica that lags for a moment, is no reason to refuse a step.
constexpr std::chrono::seconds kSafetyWait{1};
constexpr std::chrono::seconds kNodeTableWait{5};

// By its number, its name, or the address of its client or cluster port. The newest one counts.
Result<NodeId> node_argument(const ClusterView& view, const Topology& topology,
                             std::string_view text) {
  NodeId found = 0;
  for (const auto& [id, node] : topology.nodes) {
    const bool is_named = text == std::to_string(id) || text == view.name_of(id) ||
                          text == node.client_address() || text == node.entry.address.to_string();
    if (is_named && node.entry.state != NodeState::kRemoved) found = id;
  }
  if (found == 0)
    return command_error("ERR there is no node '" + redis::excerpt(text) +
                         "'; see ASH.CLUSTER STATUS");
  return found;
}

Status edit_table(const ClusterView& view, Call& call, const Words& command) {
  return view.client
      .call(kMetaGroup, command,
            {.is_repeatable = true, .keep_going = [&] { return call.allowance().spend(0); }})
      .status();
}

// Returns whether the topology has met the condition in time.
template <typename Condition>
Result<bool> await_topology(const ClusterView& view, Call& call, std::chrono::seconds timeout,
                            const Condition& condition) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!condition(*view.context.directory.topology())) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    ASHLAR_TRY(call.allowance().spend(0));
    pause_request(std::chrono::milliseconds(20));
  }
  return true;
}

// A node that has just joined knows the others only once it has received the table of nodes.
Result<std::shared_ptr<const Topology>> await_node_table(const ClusterView& view, Call& call) {
  const auto lists_self = [&](const Topology& topology) {
    const NodeView* const self = topology.node(view.self());
    return self != nullptr && self->is_listed;
  };
  ASHLAR_TRY_ASSIGN(const bool is_listed, await_topology(view, call, kNodeTableWait, lists_self));
  if (!is_listed) return command_error("TRYAGAIN this node does not know the cluster's nodes yet");
  return view.context.directory.topology();
}

// Whether FORCE follows the command's first `count` words.
Result<bool> force_argument(const Call& call, std::size_t count) {
  if (call.args.size() == count) return false;
  if (call.args.size() > count + 1 || !is_word(call.args[count], "force"))
    return redis::syntax_error();
  return true;
}

// A node that has lost power or its network counts as up for a moment. Each call lasts until the
// node answers or counts as down.
Status probe_nodes(const ClusterView& view, Call& call) {
  const auto keep_going = [&] { return call.allowance().spend(0); };
  const auto topology = view.context.directory.topology();
  for (const auto& [id, node] : topology->nodes) {
    if (id != view.self() && node.is_up())
      static_cast<void>(view.client.call_node(id, {"PING"}, {.keep_going = keep_going}).ok());
  }
  return keep_going();
}

// The meta group's leader makes the check. This node only waits a moment for it to pass.
Status edit_table_safely(const ClusterView& view, Call& call, SafetyCheck check, NodeId id,
                         Words command) {
  ASHLAR_TRY(probe_nodes(view, call));
  const auto is_safe = [&](const Topology& topology) { return check(topology, id).ok(); };
  ASHLAR_TRY(await_topology(view, call, kSafetyWait, is_safe).status());
  command.emplace_back("CHECKED");
  return edit_table(view, call, command);
}

Status begin_removal(const ClusterView& view, Call& call, NodeId id, bool is_forced) {
  const Words command{"ASH.META", "LEAVE", std::to_string(id)};
  return is_forced ? edit_table(view, call, command)
                   : edit_table_safely(view, call, check_removal, id, command);
}

Status finish(Call& call, const Status& status) {
  if (status.ok()) call.reply.ok();
  return status;
}

Status status(const ClusterView& view, Call& call) {
  if (call.args.size() == 2) {
    call.reply.verbatim(describe_status(view));
    return {};
  }
  if (call.args.size() > 3 || !is_word(call.args[2], "json")) return redis::syntax_error();
  call.reply.bulk(status_json(view));
  return {};
}

Status remove(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const bool is_forced, force_argument(call, 3));
  ASHLAR_TRY_ASSIGN(const auto topology, await_node_table(view, call));
  ASHLAR_TRY_ASSIGN(const NodeId id, node_argument(view, *topology, call.args[2]));
  return finish(call, begin_removal(view, call, id, is_forced));
}

// The new node has joined. Being the emptiest, it gets the replicas.
Status replace(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const bool is_forced, force_argument(call, 4));
  ASHLAR_TRY_ASSIGN(const auto topology, await_node_table(view, call));
  ASHLAR_TRY_ASSIGN(const NodeId old, node_argument(view, *topology, call.args[2]));
  ASHLAR_TRY_ASSIGN(const NodeId successor, node_argument(view, *topology, call.args[3]));
  if (successor == old || !topology->node(successor)->is_fit()) {
    return command_error(
        "ERR the replacement must be another node that is up; start it with --cluster-join");
  }
  return finish(call, begin_removal(view, call, old, is_forced));
}

// Returns once the node leads nothing.
Status drain(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const bool is_forced, force_argument(call, 3));
  ASHLAR_TRY_ASSIGN(const auto topology, await_node_table(view, call));
  ASHLAR_TRY_ASSIGN(const NodeId id, node_argument(view, *topology, call.args[2]));
  if (!topology->node(id)->is_alive) return command_error("ERR that node is down");
  const std::string boot = std::to_string(topology->node(id)->report.boot);
  const Words command{"ASH.META", "DRAIN", std::to_string(id), boot};
  ASHLAR_TRY(is_forced ? edit_table(view, call, command)
                       : edit_table_safely(view, call, check_drain, id, command));
  const auto leads_nothing = [id](const Topology& now) {
    return std::ranges::none_of(now.groups(), [id](const ShardView* shard) {
      return shard->leader == id || (shard->leader == 0 && shard->shape.members.on_node(id) != 0);
    });
  };
  ASHLAR_TRY_ASSIGN(const bool is_drained, await_topology(view, call, kDrainTime, leads_nothing));
  if (is_drained) return finish(call, {});
  return command_error(
      "ERR the node still leads shards that no other can take over; see ASH.CLUSTER STATUS");
}

Status resume(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const auto topology, await_node_table(view, call));
  ASHLAR_TRY_ASSIGN(const NodeId id, node_argument(view, *topology, call.args[2]));
  return finish(call, edit_table(view, call, {"ASH.META", "DRAIN", std::to_string(id), "0"}));
}

Status split(const ClusterView& view, Call& call) {
  if (call.args.size() > 4) return redis::syntax_error();
  ASHLAR_TRY_ASSIGN(const auto topology, await_node_table(view, call));
  ASHLAR_TRY_ASSIGN(const int64_t group, redis::integer_argument(call.args[2], 1, UINT32_MAX));
  const ShardView* const shard = topology->of_group(static_cast<GroupId>(group));
  if (shard == nullptr) return command_error("ERR there is no such shard; see ASH.CLUSTER STATUS");
  const SlotRange& slots = shard->shape.slots;
  if (slots.size() < 2) return command_error("ERR a shard of one slot cannot be split");
  if (topology->shards.size() >= kMostShards)
    return command_error("ERR a cluster has at most " + std::to_string(kMostShards) + " shards");
  int64_t first_slot = slots.first + slots.size() / 2;
  if (call.args.size() == 4) {
    ASHLAR_TRY_ASSIGN(
        first_slot,
        redis::integer_argument(call.args[3], slots.first + 1, slots.last,
                                "ERR the slot must be one of the shard's, and not its first"));
  }
  ASHLAR_TRY_ASSIGN(const GroupId child,
                    split_shard(view.client, *shard, static_cast<int>(first_slot)));
  call.reply.integer(child);
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::operator_commands

namespace ashlar::cluster {

void add_operator_commands(redis::CommandTable* table) {
  namespace run = operator_commands;
  using redis::kNoKeys;
  constexpr redis::CommandFlags kFlags = kCoordinatorFlags | redis::kAdmin;
  table->add(
      "cluster",
      {{"ash.cluster|status", -2, redis::kAdmin | redis::kNoScript | redis::kClusterOnly, "@ashlar",
        kNoKeys, with_view(run::status), "Shows the nodes, the shards, and what is being moved."},
       {"ash.cluster|remove", -3, kFlags, "@ashlar", kNoKeys, with_view(run::remove),
        "Moves a node's replicas to the others, and forgets it."},
       {"ash.cluster|replace", -4, kFlags, "@ashlar", kNoKeys, with_view(run::replace),
        "Rebuilds a dead node's replicas on one that has joined."},
       {"ash.cluster|drain", -3, kFlags, "@ashlar", kNoKeys, with_view(run::drain),
        "Moves a node's leaders away until it restarts."},
       {"ash.cluster|resume", 3, kFlags, "@ashlar", kNoKeys, with_view(run::resume),
        "Ends a drain, or an unfinished removal."},
       {"ash.cluster|split", -3, kFlags, "@ashlar", kNoKeys, with_view(run::split),
        "Gives a shard's upper slots to a new shard."}});
}

}  // namespace ashlar::cluster
