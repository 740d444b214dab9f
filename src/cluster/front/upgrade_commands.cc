// ASH.UPGRADE in a cluster. A raise has three steps, each of which may be repeated:
//
//   1. Every node durably requires the version, so no older release can take part any more.
//   2. Every shard commits the format record, and may then write records of the version.
//   3. The meta group commits the format record, which tells the nodes that all shards have it.
#include <string>

#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "types/format_record.h"

namespace ashlar::cluster::upgrade_commands {
namespace {

using redis::Call;

redis::UpgradeMember member_of(NodeId id, const NodeView& node) {
  return {"node " + std::to_string(id),
          node.report.client_port != 0 ? node.client_address() : node.entry.address.to_string(),
          node.is_alive, node.versions};
}

Status status(const ClusterView& view, Call& call) {
  reply_upgrade_status(call.reply, view.context.directory.format_version(), upgrade_members(view));
  return {};
}

// Linearizably, unlike the topology.
Result<NodeTable> read_nodes(const ClusterView& view, const CallOptions& options) {
  ASHLAR_TRY_ASSIGN(const redis::ReplyValue stored,
                    view.client.call(kMetaGroup, {"GET", std::string(kNodeTableKey)}, options));
  ASHLAR_TRY_ASSIGN(NodeTable table, NodeTable::decode(stored.text));
  std::erase_if(table.nodes,
                [](const auto& node) { return node.second.state == NodeState::kRemoved; });
  return table;
}

Status check_nodes(const ClusterView& view, const NodeTable& table, uint64_t version) {
  const auto topology = view.context.directory.topology();
  redis::UpgradeMembers members;
  for (const auto& [id, entry] : table.nodes) {
    const NodeView* const node = topology->node(id);
    if (node == nullptr) return redis::try_again("a node is joining the cluster");
    members.push_back(member_of(id, *node));
  }
  return check_raise(members, version);
}

Status take_steps(const ClusterView& view, const FanOut& fan_out, const NodeTable& table,
                  const std::string& version) {
  const CallOptions options = fan_out.repeatable_options();
  for (const auto& [id, entry] : table.nodes) {
    ASHLAR_TRY(view.client.call_node(id, {"ASH.RAFT", "FORMAT", version}, options).status());
  }
  // A node that joins later must pass the handshake with nodes that require the version.
  ASHLAR_TRY_ASSIGN(const NodeTable later, read_nodes(view, options));
  if (later.next_node != table.next_node) return redis::try_again("a node has joined meanwhile");
  const Words write_record{"ASH.PART", "FORMAT", version};
  ASHLAR_TRY(fan_out.read({SlotRange::all()}, write_record).status());
  return view.client.call(kMetaGroup, write_record, options).status();
}

Status raise_cluster(const ClusterView& view, const Call& call, uint64_t version) {
  const FanOut fan_out(&view, &call);
  ASHLAR_TRY_ASSIGN(const NodeTable table, read_nodes(view, fan_out.repeatable_options()));
  ASHLAR_TRY(check_nodes(view, table, version));
  ASHLAR_TRY(fan_out.read({SlotRange::all()}, {"ASH.PART", "READY"}).status());
  const std::string text = std::to_string(version);
  if (const Status raised = take_steps(view, fan_out, table, text); !raised.ok()) {
    return redis::uncertain_error("the raise is unfinished, so send it again: " +
                                  redis::error_text(raised));
  }
  view.context.directory.learn_format_version(version);
  view.context.server.log(LogLevel::kInfo, "format version raised", {{"version", text}});
  return {};
}

Status raise(const ClusterView& view, Call& call) {
  const uint64_t current = view.context.directory.format_version();
  ASHLAR_TRY_ASSIGN(const uint64_t version, raise_argument(call, current));
  if (version > current) ASHLAR_TRY(raise_cluster(view, call, version));
  call.reply.ok();
  return {};
}

Status refuse_one_shard(Call& /*call*/) {
  return redis::command_error(
      "ERR the format version is the whole cluster's; send ASH.SHARD NONE first");
}

Status raise_node(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(const uint64_t version, raise_argument(call, kBaselineFormat));
  ASHLAR_TRY(view.context.require_format(version));
  call.reply.ok();
  return {};
}

Status raise_group(Call& call) {
  ASHLAR_TRY_ASSIGN(const uint64_t version, raise_argument(call, kBaselineFormat));
  ASHLAR_TRY(redis::raise_format_version(call.store.transaction(), version));
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::upgrade_commands

namespace ashlar::cluster {

redis::UpgradeMembers upgrade_members(const ClusterView& view) {
  const auto topology = view.context.directory.topology();
  redis::UpgradeMembers members;
  for (const auto& [id, node] : topology->nodes) {
    if (node.entry.state == NodeState::kRemoved) continue;
    members.push_back(upgrade_commands::member_of(id, node));
  }
  return members;
}

void add_upgrade_commands(redis::CommandTable* table) {
  namespace run = upgrade_commands;
  using redis::kNoKeys;
  constexpr redis::CommandFlags kFlags = redis::kPeersOnly | redis::kAdmin | redis::kNoMulti;
  table->handlers_of(ClusterRole::kUpgradeStatus).wrapper = instead(with_view(run::status));
  table->handlers_of(ClusterRole::kUpgradeRaise).wrapper = instead(run::refuse_one_shard);
  table->handlers_of(ClusterRole::kUpgradeRaise).coordinator = with_view(run::raise);
  table->add("cluster",
             {{"ash.raft|format", 3, kFlags | redis::kSlow | redis::kOnNode, "@ashlar", kNoKeys,
               with_view(run::raise_node), "Internal: makes this node require a format version."},
              {"ash.part|format", 3, kFlags | redis::kWrite | redis::kWriterThread, "@ashlar",
               kNoKeys, run::raise_group, "Internal: commits a group's format record."}});
}

}  // namespace ashlar::cluster
