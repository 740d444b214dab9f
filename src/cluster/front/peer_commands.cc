// ASH.META changes the table of nodes, in the meta group's batch. ASH.RAFT asks this node to change
// a group that it leads.
#include <algorithm>
#include <charconv>
#include <functional>
#include <future>
#include <utility>

#include "api/database_internals.h"
#include "cluster/control/safety_checks.h"
#include "cluster/front/command_families.h"
#include "server/run/writer.h"

namespace ashlar::cluster::peer_commands {
namespace {

using redis::Call;
using redis::command_error;

Result<uint64_t> number_argument(std::string_view text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end != text.end()) return redis::syntax_error();
  return number;
}

using TableEdit = std::function<Result<int64_t>(NodeTable*, redis::Arguments)>;

// Replies with what `change` returns.
Status edit_table(const TableEdit& change, Call& call) {
  const redis::Key key{0, kNodeTableKey};
  redis::Object stored;
  ASHLAR_TRY(call.store.load(key, &stored));
  if (!route_of(call).running.is_meta) return command_error("ERR that needs the meta group");
  ASHLAR_TRY_ASSIGN(NodeTable table, NodeTable::decode(stored.value));
  ASHLAR_TRY_ASSIGN(const int64_t result, change(&table, call.args.subspan(2)));
  if (const std::string changed = table.encode(); changed != stored.value)
    ASHLAR_TRY(call.store.put_string(key, changed));
  call.reply.integer(result);
  return {};
}

Result<NodeEntry*> node_argument(NodeTable* table, std::string_view text) {
  ASHLAR_TRY_ASSIGN(const uint64_t id, number_argument(text));
  const auto node = table->nodes.find(static_cast<NodeId>(id));
  if (node == table->nodes.end()) return command_error("ERR there is no such node");
  return &node->second;
}

// A new folder at a known address means that the old one is lost.
Result<int64_t> join(NodeTable* table, redis::Arguments arguments) {
  ASHLAR_TRY_ASSIGN(const uint64_t instance, number_argument(arguments[0]));
  ASHLAR_TRY_ASSIGN(const net::Address address, net::Address::parse(arguments[1]));
  for (auto& [id, node] : table->nodes) {
    if (node.instance == instance) return int64_t{id};
    if (node.address == address && node.state == NodeState::kActive)
      node.state = NodeState::kLeaving;
  }
  if (table->next_node > raft::kLargestNodeId)
    return command_error("ERR the cluster has used up its node ids");
  table->nodes[table->next_node] = {address, instance};
  return int64_t{table->next_node++};
}

Result<int64_t> leave(NodeTable* table, redis::Arguments arguments) {
  ASHLAR_TRY_ASSIGN(NodeEntry* const leaving, node_argument(table, arguments[0]));
  if (leaving->state == NodeState::kActive) leaving->state = NodeState::kLeaving;
  const auto is_active = [](const auto& node) { return node.second.state == NodeState::kActive; };
  if (std::ranges::none_of(table->nodes, is_active))
    return command_error("ERR the last node cannot be removed");
  return 0;
}

Result<int64_t> retire(NodeTable* table, redis::Arguments arguments) {
  ASHLAR_TRY_ASSIGN(NodeEntry* const node, node_argument(table, arguments[0]));
  if (node->state == NodeState::kLeaving) node->state = NodeState::kRemoved;
  return 0;
}

// With a boot of 0 the node is active again, unless it is gone.
Result<int64_t> drain(NodeTable* table, redis::Arguments arguments) {
  ASHLAR_TRY_ASSIGN(NodeEntry* const node, node_argument(table, arguments[0]));
  ASHLAR_TRY_ASSIGN(node->drained_boot, number_argument(arguments[1]));
  if (node->drained_boot == 0 && node->state == NodeState::kLeaving)
    node->state = NodeState::kActive;
  return 0;
}

// node, address, zone
Result<int64_t> record(NodeTable* table, redis::Arguments arguments) {
  ASHLAR_TRY_ASSIGN(NodeEntry* const node, node_argument(table, arguments[0]));
  ASHLAR_TRY_ASSIGN(node->address, net::Address::parse(arguments[1]));
  ASHLAR_TRY(check_zone_name(arguments[2]));
  node->zone = arguments[2];
  return 0;
}

Result<int64_t> set_replicas(NodeTable* table, redis::Arguments arguments) {
  ASHLAR_TRY_ASSIGN(table->replicas, number_argument(arguments[0]));
  if (!is_replica_count(table->replicas)) return redis::syntax_error();
  return 0;
}

// If the command ends with CHECKED, the edit is made only if it is safe. The check sees the table
// of this batch, so of two concurrent steps the second takes the first into account.
Status edit_table_safely(SafetyCheck check, const TableEdit& change, Call& call) {
  if (!is_word(call.args.back(), "checked")) return edit_table(change, call);
  const auto checked = [&](NodeTable* table, redis::Arguments arguments) -> Result<int64_t> {
    Topology topology = *view_of(call).context.directory.topology();
    for (const auto& [id, entry] : table->nodes) {
      NodeView& node = topology.nodes[id];
      node.is_listed = true;
      node.entry.state = entry.state;
      node.entry.drained_boot = entry.drained_boot;
    }
    ASHLAR_TRY(node_argument(table, arguments[0]).status());
    ASHLAR_TRY_ASSIGN(const uint64_t target, number_argument(arguments[0]));
    ASHLAR_TRY(check(topology, static_cast<NodeId>(target)));
    return change(table, arguments);
  };
  return edit_table(checked, call);
}

Result<int64_t> new_group(NodeTable* table, redis::Arguments /*arguments*/) {
  return int64_t{table->next_group++};
}

Result<std::shared_ptr<Replica>> led_replica(const ClusterView& view, std::string_view group) {
  ASHLAR_TRY_ASSIGN(const uint64_t id, number_argument(group));
  std::shared_ptr<Replica> replica = view.find(static_cast<GroupId>(id));
  if (replica == nullptr || !replica->leadership.serves())
    return redis::try_again("this node does not lead the shard");
  return replica;
}

// group, members_index, target
Status change_members(MemberChange change, Call& call) {
  const ClusterView& view = view_of(call);
  ASHLAR_TRY_ASSIGN(const auto replica, led_replica(view, call.args[2]));
  ASHLAR_TRY_ASSIGN(const uint64_t members_index, number_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(const uint64_t target, number_argument(call.args[4]));
  const auto begun = std::make_shared<std::promise<Status>>();
  view.host.load()->post(replica->group, replica->id, [=](RaftGroup* group) {
    begun->set_value(group == nullptr ? redis::try_again("the replica is not running")
                                      : group->change_members(change, target, members_index));
  });
  ASHLAR_TRY(begun->get_future().get());
  call.reply.ok();
  return {};
}

// group
Status flush(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const uint64_t id, number_argument(call.args[2]));
  const std::shared_ptr<Replica> replica = view.find(static_cast<GroupId>(id));
  if (replica != nullptr) {
    if (const redis::Shard::Lease lease = replica->shard->try_lease())
      ASHLAR_TRY(replica->shard->engine().flush());
  }
  call.reply.ok();
  return {};
}

// group, slots_index, the new group, its first slot
Status split(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const auto replica, led_replica(view, call.args[2]));
  ASHLAR_TRY_ASSIGN(const uint64_t slots_index, number_argument(call.args[3]));
  ASHLAR_TRY_ASSIGN(const int64_t child, redis::integer_argument(call.args[4], 1, UINT32_MAX));
  ASHLAR_TRY_ASSIGN(const int64_t first_slot,
                    redis::integer_argument(call.args[5], 1, kSlotCount - 1));
  std::string body;
  append_varint(&body, static_cast<uint64_t>(child));
  append_varint(&body, static_cast<uint64_t>(first_slot));
  ASHLAR_TRY_ASSIGN(const auto barrier, close_shard_to_branches(view, replica->slots()));
  Status status = redis::try_again("the shard has changed");
  // Between two batches, so that none has checked its keys against the old slots.
  replica->shard->writer->run_exclusively([&] {
    const redis::Shard::Lease lease = replica->shard->try_lease();
    if (!lease) return;
    const std::lock_guard turn(
        DatabaseInternals::indexes(replica->shard->database()).commit_turn());
    const Shape shape = replica->state().shape;
    if (shape.slots_index == slots_index && shape.slots.first < first_slot &&
        first_slot <= shape.slots.last) {
      // The new shard's writer does not know these watches, and may serve before this one reopens.
      replica->shard->writer->state().watches.violate_all();
      status = replica->propose(Proposed::kSplit, body);
    }
  });
  ASHLAR_TRY(status);
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::peer_commands

namespace ashlar::cluster {

void add_peer_commands(redis::CommandTable* table) {
  namespace run = peer_commands;
  using redis::kNoKeys;
  constexpr redis::CommandFlags kMeta =
      redis::kPeersOnly | redis::kAdmin | redis::kWrite | redis::kNoScript;
  constexpr redis::CommandFlags kRaft = redis::kPeersOnly | redis::kAdmin | redis::kSlow |
                                        redis::kOnNode | redis::kNoMulti | redis::kNoScript;
  const auto edit = [](auto change) -> redis::Handler {
    return std::bind_front(run::edit_table, change);
  };
  const auto members = [](MemberChange change) -> redis::Handler {
    return std::bind_front(run::change_members, change);
  };
  table->add("cluster", {{"ash.meta|join", 4, kMeta, "@ashlar", kNoKeys, edit(run::join),
                          "Internal: gives a new node its id."},
                         {"ash.meta|leave", -3, kMeta, "@ashlar", kNoKeys,
                          std::bind_front(run::edit_table_safely, check_removal, run::leave),
                          "Internal: begins to remove a node."},
                         {"ash.meta|retire", 3, kMeta, "@ashlar", kNoKeys, edit(run::retire),
                          "Internal: forgets a node without replicas."},
                         {"ash.meta|drain", -4, kMeta, "@ashlar", kNoKeys,
                          std::bind_front(run::edit_table_safely, check_drain, run::drain),
                          "Internal: begins or ends a drain."},
                         {"ash.meta|record", 5, kMeta, "@ashlar", kNoKeys, edit(run::record),
                          "Internal: stores a node's address and zone."},
                         {"ash.meta|replicas", 3, kMeta, "@ashlar", kNoKeys,
                          edit(run::set_replicas), "Internal: stores the number of replicas."},
                         {"ash.meta|newgroup", 2, kMeta, "@ashlar", kNoKeys, edit(run::new_group),
                          "Internal: gives a new shard its number."},
                         {"ash.raft|add", 5, kRaft, "@ashlar", kNoKeys, members(MemberChange::kAdd),
                          "Internal: adds a learner."},
                         {"ash.raft|promote", 5, kRaft, "@ashlar", kNoKeys,
                          members(MemberChange::kPromote), "Internal: makes a learner a voter."},
                         {"ash.raft|remove", 5, kRaft, "@ashlar", kNoKeys,
                          members(MemberChange::kRemove), "Internal: removes a member."},
                         {"ash.raft|transfer", 5, kRaft, "@ashlar", kNoKeys,
                          members(MemberChange::kTransfer), "Internal: hands leadership over."},
                         {"ash.raft|flush", 3, kRaft, "@ashlar", kNoKeys, with_view(run::flush),
                          "Internal: flushes a replica's memtables."},
                         {"ash.raft|split", 6, kRaft, "@ashlar", kNoKeys, with_view(run::split),
                          "Internal: splits a shard."}});
}

}  // namespace ashlar::cluster
