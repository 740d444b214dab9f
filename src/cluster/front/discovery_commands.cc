// How clients learn where the slots are, in Redis Cluster's forms.
#include <algorithm>
#include <set>
#include <utility>

#include "cluster/control/plan.h"
#include "cluster/front/command_families.h"
#include "cluster/front/roles.h"
#include "server/run/client.h"

namespace ashlar::cluster::discovery_commands {
namespace {

using redis::Call;
using redis::Reply;

// Empty if `master` is 0.
std::vector<NodeId> master_first(NodeId master, std::vector<NodeId> nodes) {
  if (master != 0) nodes.insert(nodes.begin(), master);
  return nodes;
}

std::vector<NodeId> live_replicas(const Topology& topology, const Roles& roles, NodeId master) {
  std::vector<NodeId> nodes = roles.replicas_of(master);
  std::erase_if(nodes, [&](NodeId id) { return !topology.node(id)->is_up(); });
  return nodes;
}

Status slots(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  const Roles roles(*topology);
  Reply& reply = call.reply;
  const std::size_t begin = reply.position();
  std::size_t count = 0;
  for (const ShardView& shard : topology->shards) {
    const NodeId master = roles.master_of(shard);
    const std::vector<NodeId> nodes = master_first(master, live_replicas(*topology, roles, master));
    if (nodes.empty()) continue;
    ++count;
    reply.array(2 + nodes.size());
    reply.integer(shard.shape.slots.first);
    reply.integer(shard.shape.slots.last);
    for (const NodeId id : nodes) {
      const net::Address address = topology->node(id)->announced_address();
      reply.array(4);
      reply.bulk(address.host);
      reply.integer(address.port);
      reply.bulk(view.name_of(id));
      reply.map(0);
    }
  }
  reply.insert_array(begin, count);
  return {};
}

void reply_pair(Reply& reply, std::string_view name, std::string_view text) {
  reply.bulk(name);
  reply.bulk(text);
}

void reply_pair(Reply& reply, std::string_view name, uint64_t number) {
  reply.bulk(name);
  reply.integer(static_cast<int64_t>(number));
}

Status shards(const ClusterView& view, Call& call) {
  const Topology topology = view.context.directory.with_progress();
  const Roles roles(topology);
  Reply& reply = call.reply;
  reply.array(topology.shards.size());
  for (const ShardView& shard : topology.shards) {
    const NodeId master = roles.master_of(shard);
    const std::vector<NodeId> nodes = master_first(master, roles.replicas_of(master));
    reply.map(3);
    reply.bulk("slots");
    reply.array(2);
    reply.integer(shard.shape.slots.first);
    reply.integer(shard.shape.slots.last);
    reply.bulk("nodes");
    reply.array(nodes.size());
    for (const NodeId id : nodes) {
      const NodeView& node = *topology.node(id);
      const ReplicaReport* const replica = node.report.find(shard.group);
      const net::Address address = node.announced_address();
      reply.map(7);
      reply_pair(reply, "id", view.name_of(id));
      reply_pair(reply, "port", address.port);
      reply_pair(reply, "ip", address.host);
      reply_pair(reply, "endpoint", address.host);
      reply_pair(reply, "role", id == master ? "master" : "replica");
      reply_pair(reply, "replication-offset", replica == nullptr ? 0 : replica->applied_index);
      const bool is_sound = node.is_up() && replica != nullptr && !replica->is_damaged;
      reply_pair(reply, "health", is_sound ? "online" : "fail");
    }
    reply_pair(reply, "shard", shard.group);
  }
  return {};
}

// A line of CLUSTER NODES, without its end.
std::string describe_node(const ClusterView& view, const Roles& roles, NodeId id,
                          const NodeView& node) {
  const NodeId followed = roles.followed_by(id);
  std::string line =
      view.name_of(id) + " " + node.client_address() + "@" +
      std::to_string(node.entry.address.port) + (id == view.self() ? " myself," : " ") +
      (followed == 0 ? "master" : "slave") + (node.is_up() ? " " : ",fail ") +
      (followed == 0 ? "-" : view.name_of(followed)) + " 0 " + std::to_string(node.report.now_ms) +
      " " + std::to_string(id) + (node.is_up() ? " connected" : " disconnected");
  for (const SlotRange& range : roles.slots_of(id)) line.append(" ").append(range.to_string());
  return line;
}

Status nodes(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  const Roles roles(*topology);
  std::string text;
  for (const auto& [id, node] : topology->nodes) {
    if (node.entry.state != NodeState::kRemoved)
      text.append(describe_node(view, roles, id, node)).append("\n");
  }
  call.reply.verbatim(text);
  return {};
}

Status replicas(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  const Roles roles(*topology);
  const auto named = std::ranges::find_if(
      topology->nodes, [&](const auto& node) { return view.name_of(node.first) == call.args[2]; });
  const std::vector<NodeId> listed =
      roles.replicas_of(named == topology->nodes.end() ? 0 : named->first);
  call.reply.array(listed.size());
  for (const NodeId id : listed)
    call.reply.bulk(describe_node(view, roles, id, *topology->node(id)));
  return {};
}

Status info(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  int assigned = 0;
  int served = 0;
  std::set<NodeId> leaders;
  for (const ShardView& shard : topology->shards) {
    assigned += shard.shape.slots.size();
    if (shard.leader == 0) continue;
    served += shard.shape.slots.size();
    leaders.insert(shard.leader);
  }
  const auto is_known = [](const auto& node) {
    return node.second.entry.state != NodeState::kRemoved;
  };
  std::string text =
      std::string("cluster_state:") + (served == kSlotCount ? "ok" : "fail") + "\r\n";
  const auto add = [&](std::string_view name, auto number) {
    text.append("cluster_").append(name).append(":").append(std::to_string(number)).append("\r\n");
  };
  add("slots_assigned", assigned);
  add("slots_ok", served);
  add("slots_pfail", 0);
  add("slots_fail", assigned - served);
  add("known_nodes", std::ranges::count_if(topology->nodes, is_known));
  add("size", leaders.size());
  add("current_epoch", topology->nodes.size());
  add("my_epoch", view.self());
  add("shards", topology->shards.size());
  add("settled", is_settled(*topology) ? 1 : 0);
  call.reply.verbatim(text);
  return {};
}

Status myid(const ClusterView& view, Call& call) {
  call.reply.bulk(view.name_of(view.self()));
  return {};
}

// A master and its replicas are what Redis calls a shard.
Status myshardid(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  const NodeId followed = Roles(*topology).followed_by(view.self());
  call.reply.bulk(view.name_of(followed != 0 ? followed : view.self()));
  return {};
}

Status keyslot(Call& call) {
  call.reply.integer(slot_of(call.args[2]));
  return {};
}

Status answer_ok(Call& call) {
  call.reply.ok();
  return {};
}

template <bool kReadsStale>
Status set_read_mode(Call& call) {
  route_of(call).reads_stale = kReadsStale;
  return answer_ok(call);
}

Status choose_shard(Call& call) {
  ClientRoute& route = route_of(call);
  if (call.args.size() != 2 && call.args.size() != 4) return redis::syntax_error();
  route.forget_shard();
  if (is_word(call.args[1], "none")) return answer_ok(call);
  ASHLAR_TRY_ASSIGN(const int64_t group, redis::integer_argument(call.args[1], 1, UINT32_MAX));
  if (call.args.size() == 4) {
    ASHLAR_TRY_ASSIGN(const int64_t first,
                      redis::integer_argument(call.args[2], 0, kSlotCount - 1));
    ASHLAR_TRY_ASSIGN(const int64_t last,
                      redis::integer_argument(call.args[3], first, kSlotCount - 1));
    route.slots = {static_cast<int>(first), static_cast<int>(last)};
  }
  route.group = static_cast<GroupId>(group);
  return answer_ok(call);
}

// The offsets are 0, since each shard has a log of its own.
Status role(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  const Roles roles(*topology);
  Reply& reply = call.reply;
  const bool is_gateway = redis::client_of(call).route.is_gateway();
  if (const NodeId followed = roles.followed_by(view.self()); followed != 0 && !is_gateway) {
    const net::Address address = topology->node(followed)->announced_address();
    reply.array(5);
    reply.bulk("slave");
    reply_pair(reply, address.host, address.port);
    reply_pair(reply, "connected", uint64_t{0});
    return {};
  }
  const std::vector<NodeId> listed =
      is_gateway ? std::vector<NodeId>() : live_replicas(*topology, roles, view.self());
  reply.array(3);
  reply_pair(reply, "master", uint64_t{0});
  reply.array(listed.size());
  for (const NodeId id : listed) {
    const net::Address address = topology->node(id)->announced_address();
    reply.array(3);
    reply_pair(reply, address.host, std::to_string(address.port));
    reply.bulk("0");
  }
  return {};
}

// Every acknowledged write is on the disks of a majority, so there is nothing to wait for.
template <bool kCountsOwnDisk>
Status wait(const ClusterView& view, Call& call) {
  for (const std::string_view number : call.args.subspan(1))
    ASHLAR_TRY(redis::count_argument(number).status());
  const auto topology = view.context.directory.topology();
  std::size_t voters = topology->nodes.size();
  for (const ShardView& shard : topology->shards)
    voters = std::min(voters, shard.shape.members.voters.size());
  if (kCountsOwnDisk) {
    call.reply.array(2);
    call.reply.integer(call.follows_script_writes() ? 0 : 1);
  }
  call.reply.integer(call.follows_script_writes() ? 0 : static_cast<int64_t>(voters / 2));
  return {};
}

Status refuse_cluster(Call& /*call*/) {
  return redis::command_error("ERR This instance has cluster support disabled");
}

}  // namespace
}  // namespace ashlar::cluster::discovery_commands

namespace ashlar::cluster {

redis::InfoFields describe_role(const ClusterView& view) {
  const auto topology = view.context.directory.topology();
  const Roles roles(*topology);
  if (const NodeId followed = roles.followed_by(view.self()); followed != 0) {
    const net::Address address = topology->node(followed)->announced_address();
    return {{"role", "slave"},
            {"master_host", address.host},
            {"master_port", std::to_string(address.port)},
            {"master_link_status", "up"},
            {"connected_slaves", "0"}};
  }
  const std::vector<NodeId> listed =
      discovery_commands::live_replicas(*topology, roles, view.self());
  redis::InfoFields fields{{"role", "master"}, {"connected_slaves", std::to_string(listed.size())}};
  for (std::size_t i = 0; i < listed.size(); ++i) {
    const net::Address address = topology->node(listed[i])->announced_address();
    fields.emplace_back("slave" + std::to_string(i), "ip=" + address.host +
                                                         ",port=" + std::to_string(address.port) +
                                                         ",state=online,offset=0,lag=0");
  }
  return fields;
}

void add_discovery_commands(redis::CommandTable* table) {
  namespace run = discovery_commands;
  using redis::kNoKeys;
  constexpr redis::CommandFlags kPlain =
      redis::kClusterOnly | redis::kNoScript | redis::kNotOnGateway;
  constexpr redis::CommandFlags kMode = kPlain | redis::kLoopThread | redis::kNoTransaction;
  table->add(
      "cluster",
      {{"cluster|slots", 2, kPlain | redis::kNondeterministic, "", kNoKeys, with_view(run::slots),
        "Lists each range of slots with its nodes."},
       {"cluster|shards", 2, kPlain | redis::kNondeterministic, "", kNoKeys, with_view(run::shards),
        "Lists the shards with their replicas."},
       {"cluster|nodes", 2, kPlain | redis::kNondeterministic, "", kNoKeys, with_view(run::nodes),
        "Lists the nodes with the slots that they lead."},
       {"cluster|info", 2, kPlain | redis::kNondeterministic, "", kNoKeys, with_view(run::info),
        "Tells whether all slots are served."},
       {"cluster|myid", 2, kPlain, "", kNoKeys, with_view(run::myid), "Gives this node's name."},
       {"cluster|myshardid", 2, kPlain | redis::kNondeterministic, "", kNoKeys,
        with_view(run::myshardid), "Gives the name of this node's master, or its own."},
       {"cluster|keyslot", 3, redis::kClusterOnly | redis::kNotOnGateway, "", kNoKeys, run::keyslot,
        "Gives the hash slot of a key."},
       {"cluster|replicas", 3, kPlain | redis::kAdmin | redis::kNondeterministic, "", kNoKeys,
        with_view(run::replicas), "Lists the replicas of a master."},
       {"readonly", 1, kMode, "@fast @connection", kNoKeys, run::set_read_mode<true>,
        "Lets this connection read from followers, possibly old data."},
       {"readwrite", 1, kMode, "@fast @connection", kNoKeys, run::set_read_mode<false>,
        "Ends READONLY."},
       {"asking", 1, kPlain, "@fast @connection", kNoKeys, run::answer_ok,
        "Does nothing: no reply is ever ASK."},
       {"ash.shard", -2, kMode, "@fast @connection", kNoKeys, run::choose_shard,
        "Makes commands without keys run on one shard."}});
  table->reserve(
      "cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports "
      "cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslots cluster|forget "
      "cluster|links cluster|meet cluster|replicate cluster|reset "
      "cluster|saveconfig cluster|set-config-epoch cluster|setslot cluster|slaves");
  table->handlers_of(ClusterRole::kReplicationRole).wrapper = instead(with_view(run::role));
  table->handlers_of(ClusterRole::kWaitForReplicas).wrapper = instead(with_view(run::wait<false>));
  table->handlers_of(ClusterRole::kWaitForDisks).wrapper = instead(with_view(run::wait<true>));
  if (table->is_for_cluster()) return;
  for (const std::string_view name : {"cluster", "readonly", "readwrite", "asking"}) {
    table->set_refusal(name, run::refuse_cluster);
  }
}

}  // namespace ashlar::cluster
