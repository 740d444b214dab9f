// How clients learn where the slots are, in Redis Cluster's forms. A node is the master of the
// slots that it leads, and a replica for its other shards.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "cluster/control/plan.h"
#include "cluster/front/command_families.h"
#include "server/run/client.h"

namespace ashlar::cluster::discovery_commands {
namespace {

using redis::Call;
using redis::Reply;

// The shard's voters that clients can reach, its master first. Without a leader that is any of
// them, which then redirects, since clients refuse a map with a gap.
std::vector<NodeId> listed_nodes(const Topology& topology, const ShardView& shard,
                                 bool includes_dead) {
  std::vector<NodeId> nodes;
  for (const ReplicaId voter : shard.shape.members.voters) {
    const NodeView* const node = topology.node(node_of(voter));
    if (node != nullptr && node->report.client_port != 0 && (node->is_alive || includes_dead))
      nodes.push_back(node_of(voter));
  }
  if (shard.leader != 0 && std::ranges::count(nodes, shard.leader) == 0)
    nodes.push_back(shard.leader);
  std::ranges::stable_sort(nodes, {}, [&](NodeId node) {
    return std::pair(node != shard.leader, !topology.node(node)->is_alive);
  });
  return nodes;
}

// node-redis gives each address one role. If it reads from replicas, it would overlook a master
// that is first listed as a replica, and reconnect whenever a row changes the role.
bool needs_single_roles(const Call& call) {
  const redis::ClientRecord& record = *redis::client_of(call).record;
  const Locked lock(record.mutex);
  return record.labels.library_name.starts_with("node-redis");
}

Status slots(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  Reply& reply = call.reply;
  const std::size_t begin = reply.position();
  std::size_t count = 0;
  std::set<NodeId> only_masters;
  if (needs_single_roles(call)) {
    for (const ShardView& shard : topology->shards) only_masters.insert(shard.leader);
  }
  for (const ShardView& shard : topology->shards) {
    std::vector<NodeId> nodes = listed_nodes(*topology, shard, false);
    if (nodes.empty()) continue;
    std::erase_if(nodes, [&, master = nodes.front()](NodeId id) {
      return id != master && only_masters.contains(id);
    });
    ++count;
    reply.array(2 + nodes.size());
    reply.integer(shard.shape.slots.first);
    reply.integer(shard.shape.slots.last);
    for (const NodeId id : nodes) {
      reply.array(4);
      reply.bulk(topology->node(id)->entry.address.host);
      reply.integer(topology->node(id)->report.client_port);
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
  Reply& reply = call.reply;
  reply.array(topology.shards.size());
  for (const ShardView& shard : topology.shards) {
    const std::vector<NodeId> nodes = listed_nodes(topology, shard, true);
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
      reply.map(7);
      reply_pair(reply, "id", view.name_of(id));
      reply_pair(reply, "port", node.report.client_port);
      reply_pair(reply, "ip", node.entry.address.host);
      reply_pair(reply, "endpoint", node.entry.address.host);
      reply_pair(reply, "role", id == shard.leader ? "master" : "replica");
      reply_pair(reply, "replication-offset", replica == nullptr ? 0 : replica->applied_index);
      const bool is_sound = node.is_alive && replica != nullptr && !replica->is_damaged;
      reply_pair(reply, "health", is_sound ? "online" : "fail");
    }
    reply_pair(reply, "shard", shard.group);
  }
  return {};
}

Status nodes(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  std::map<NodeId, std::string> ranges;
  for (const ShardView& shard : topology->shards) {
    const std::vector<NodeId> listed = listed_nodes(*topology, shard, false);
    if (!listed.empty()) ranges[listed.front()] += " " + shard.shape.slots.to_string();
  }
  std::string text;
  for (const auto& [id, node] : topology->nodes) {
    if (node.entry.state == NodeState::kRemoved) continue;
    text += view.name_of(id) + " " + node.client_address() + "@" +
            std::to_string(node.entry.address.port) +
            (id == view.self() ? " myself,master" : " master") + (node.is_alive ? "" : ",fail") +
            " - 0 " + std::to_string(node.report.now_ms) + " " + std::to_string(id) +
            (node.is_alive ? " connected" : " disconnected") + ranges[id] + "\n";
  }
  call.reply.verbatim(text);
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

Status keyslot(Call& call) {
  call.reply.integer(slot_of(call.args[2]));
  return {};
}

Status answer_ok(Call& call) {
  call.reply.ok();
  return {};
}

Status answer_none(Call& call) {
  call.reply.array(0);
  return {};
}

template <bool kReadsStale>
Status set_read_mode(Call& call) {
  redis::client_of(call).route.reads_stale = kReadsStale;
  return answer_ok(call);
}

Status choose_shard(Call& call) {
  redis::Route& route = redis::client_of(call).route;
  if (call.args.size() != 2 && call.args.size() != 4) return redis::syntax_error();
  route.forget_shard();
  if (redis::is_word(call.args[1], "none")) return answer_ok(call);
  ASHLAR_TRY_ASSIGN(const int64_t group,
                    redis::integer_argument(call.args[1], route.is_peer ? 0 : 1, UINT32_MAX));
  if (call.args.size() == 4) {
    ASHLAR_TRY_ASSIGN(const int64_t first,
                      redis::integer_argument(call.args[2], 0, kSlotCount - 1));
    ASHLAR_TRY_ASSIGN(const int64_t last,
                      redis::integer_argument(call.args[3], first, kSlotCount - 1));
    route.first_slot = static_cast<int>(first);
    route.last_slot = static_cast<int>(last);
  }
  route.group = static_cast<GroupId>(group);
  return answer_ok(call);
}

Status role(Call& call) {
  call.reply.array(3);
  call.reply.bulk("master");
  call.reply.integer(0);
  call.reply.array(0);
  return {};
}

// Every acknowledged write is on the disks of a majority, so there is nothing to wait for.
template <bool kCountsOwnDisk>
Status wait(const ClusterView& view, Call& call) {
  for (const std::string_view number : call.args.subspan(1))
    ASHLAR_TRY(redis::count_argument(number).status());
  std::size_t voters = kReplicasPerShard;
  const auto topology = view.context.directory.topology();
  for (const ShardView& shard : topology->shards)
    voters = std::min(voters, shard.shape.members.voters.size());
  if (kCountsOwnDisk) {
    call.reply.array(2);
    call.reply.integer(1);
  }
  call.reply.integer(static_cast<int64_t>(voters / 2));
  return {};
}

Status refuse_cluster(Call& /*call*/) {
  return redis::command_error("ERR This instance has cluster support disabled");
}

}  // namespace
}  // namespace ashlar::cluster::discovery_commands

namespace ashlar::cluster {

void add_discovery_commands(redis::CommandTable* table) {
  namespace run = discovery_commands;
  using redis::kNoKeys;
  constexpr redis::CommandFlags kPlain = redis::kClusterOnly | redis::kNoScript;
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
       {"cluster|keyslot", 3, redis::kClusterOnly, "", kNoKeys, run::keyslot,
        "Gives the hash slot of a key."},
       {"cluster|replicas", 3, kPlain | redis::kAdmin | redis::kNondeterministic, "", kNoKeys,
        run::answer_none, "Returns an empty list: shards have replicas, nodes do not."},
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
      "cluster|links cluster|meet cluster|myshardid cluster|replicate cluster|reset "
      "cluster|saveconfig cluster|set-config-epoch cluster|setslot cluster|slaves");
  table->set_cluster_handler("role", run::role);
  table->set_cluster_handler("wait", with_view(run::wait<false>));
  table->set_cluster_handler("waitaof", with_view(run::wait<true>));
  if (table->is_for_cluster()) return;
  for (const std::string_view name : {"cluster", "readonly", "readwrite", "asking"}) {
    table->set_refusal(name, run::refuse_cluster);
  }
}

}  // namespace ashlar::cluster
