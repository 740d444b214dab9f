#include "cluster/gateway/gateway_commands.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"

namespace ashlar::cluster::gateway_commands {
namespace {

using redis::Call;
using Fields = std::vector<std::pair<std::string_view, std::string>>;

// --- Sentinel. Every gateway is a sentinel that names itself as the master. ---

net::Address gateway_of(const NodeView& node) {
  return {node.announced_address().host, node.profile.gateway_port};
}

std::vector<NodeId> other_gateways(const ClusterView& view, const Topology& topology) {
  std::vector<NodeId> others;
  for (const auto& [id, node] : topology.nodes) {
    if (id != view.self() && node.is_active() && node.profile.gateway_port != 0)
      others.push_back(id);
  }
  return others;
}

// A gateway that is cut off from the others sends its clients to the next sentinel.
bool can_serve(const ClusterView& view, const Topology& topology) {
  return topology.node(view.self()) != nullptr && !view.context.server.gauges.is_stopping &&
         std::ranges::any_of(topology.shards, [](const auto& shard) { return shard.leader != 0; });
}

void reply_fields(redis::Reply& reply, const Fields& fields) {
  reply.map(fields.size());
  for (const auto& [name, value] : fields) {
    reply.bulk(name);
    reply.bulk(value);
  }
}

Fields describe(const ClusterView& view, const Topology& topology, NodeId id, std::string name,
                std::string flags) {
  const net::Address address = gateway_of(*topology.node(id));
  return {{"name", std::move(name)},
          {"ip", address.host},
          {"port", std::to_string(address.port)},
          {"runid", view.name_of(id)},
          {"flags", std::move(flags)}};
}

Status reply_master(const ClusterView& view, Call& call, std::string_view name) {
  const auto topology = view.context.directory.topology();
  if (topology->node(view.self()) == nullptr) return Patience::failure(Outcome::kLost);
  Fields fields = describe(view, *topology, view.self(), std::string(name),
                           can_serve(view, *topology) ? "master" : "master,s_down,o_down");
  fields.insert(fields.end(),
                {{"role-reported", "master"},
                 {"num-slaves", "0"},
                 {"num-other-sentinels", std::to_string(other_gateways(view, *topology).size())},
                 {"quorum", "1"}});
  reply_fields(call.reply, fields);
  return {};
}

Status master(const ClusterView& view, Call& call) {
  return reply_master(view, call, call.args[2]);
}

Status masters(const ClusterView& view, Call& call) {
  call.reply.array(1);
  return reply_master(view, call, view.context.server.settings.cluster.gateway_name);
}

Status master_address(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  if (!can_serve(view, *topology)) {
    call.reply.null_array();
    return {};
  }
  const net::Address address = gateway_of(*topology->node(view.self()));
  call.reply.array(2);
  call.reply.bulk(address.host);
  call.reply.bulk(std::to_string(address.port));
  return {};
}

Status sentinels(const ClusterView& view, Call& call) {
  const auto topology = view.context.directory.topology();
  const std::vector<NodeId> others = other_gateways(view, *topology);
  call.reply.array(others.size());
  for (const NodeId id : others) {
    reply_fields(call.reply,
                 describe(view, *topology, id, view.name_of(id),
                          topology->node(id)->is_up() ? "sentinel" : "s_down,sentinel"));
  }
  return {};
}

Status no_replicas(Call& call) {
  call.reply.array(0);
  return {};
}

Status my_id(const ClusterView& view, Call& call) {
  call.reply.bulk(view.name_of(view.self()));
  return {};
}

// --- Pub/sub ---

// A node that does not answer has no subscribers that a message would reach.
std::vector<redis::ReplyValue> ask_nodes(const ClusterView& view, const Words& command,
                                         bool asks_self) {
  std::vector<redis::ReplyValue> replies;
  const auto topology = view.context.directory.topology();
  for (const auto& [id, node] : topology->nodes) {
    if (id == view.self() ? !asks_self : !node.is_up()) continue;
    Result<redis::ReplyValue> reply = view.client.call_node(id, command, {.is_repeatable = true});
    if (reply.ok()) replies.push_back(std::move(*reply));
  }
  return replies;
}

// channel, and 1 for a shard channel
Status receivers(const ClusterView& view, Call& call) {
  redis::Message message{std::string(call.args[2]), {}, call.args[3] == "1"};
  ASHLAR_TRY_ASSIGN(const std::size_t count, view.context.parts.pubsub.count_receivers(&message));
  call.reply.integer(static_cast<int64_t>(count));
  return {};
}

// The receivers are counted first, since one may unsubscribe as soon as it has the message.
Status publish(const ClusterView& view, Call& call) {
  const std::size_t begin = call.reply.position();
  ASHLAR_TRY(call.command.handler(call));
  redis::Message& message = call.effects.messages.back();
  ASHLAR_TRY_ASSIGN(auto count, view.context.parts.pubsub.count_receivers(&message));
  const Words words{"ASH.PART", "RECEIVERS", message.channel, message.is_sharded ? "1" : "0"};
  for (const redis::ReplyValue& reply : ask_nodes(view, words, false))
    count += static_cast<std::size_t>(reply.number);
  call.reply.truncate(begin);
  call.reply.integer(static_cast<int64_t>(count));
  return {};
}

Status channels(const ClusterView& view, Call& call) {
  if (call.args.size() > 3) return call.command.handler(call);
  std::set<std::string> names;
  for (redis::ReplyValue& reply : ask_nodes(view, with_arguments({}, call.args), true)) {
    for (redis::ReplyValue& name : reply.items) names.insert(std::move(name.text));
  }
  call.reply.array(names.size());
  for (const std::string& name : names) call.reply.bulk(name);
  return {};
}

Status subscribers(const ClusterView& view, Call& call) {
  const redis::Arguments names = call.args.subspan(2);
  std::vector<int64_t> counts(names.size());
  for (const redis::ReplyValue& reply : ask_nodes(view, with_arguments({}, call.args), true)) {
    if (reply.items.size() != 2 * names.size()) return unexpected_reply();
    for (std::size_t i = 0; i < names.size(); ++i) counts[i] += reply.items[2 * i + 1].number;
  }
  call.reply.array(2 * names.size());
  for (std::size_t i = 0; i < names.size(); ++i) {
    call.reply.bulk(names[i]);
    call.reply.integer(counts[i]);
  }
  return {};
}

Status patterns(const ClusterView& view, Call& call) {
  int64_t count = 0;
  for (const redis::ReplyValue& reply : ask_nodes(view, with_arguments({}, call.args), true))
    count += reply.number;
  call.reply.integer(count);
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::gateway_commands

namespace ashlar::cluster {

Status refuse_on_gateway(const redis::Command& command) {
  const char* const advice =
      command.coordinator || command.gateway
          ? "' covers all shards; send it outside MULTI and scripts"
          : "' covers one shard; send it to a node's --port, after ASH.SHARD";
  return redis::command_error(redis::ErrorKind::kCrossShard,
                              "'" + std::string(command.name) + advice);
}

void add_gateway_commands(redis::CommandTable* table) {
  namespace run = gateway_commands;
  using redis::kNoKeys;
  constexpr redis::CommandFlags kFlags = redis::kGatewayOnly | redis::kNoScript;
  table->add("cluster",
             {{"sentinel|get-master-addr-by-name", 3, kFlags, "@connection", kNoKeys,
               with_view(run::master_address), "Gives this gateway's address, for any name."},
              {"sentinel|master", 3, kFlags, "@connection", kNoKeys, with_view(run::master),
               "Describes this gateway as the master."},
              {"sentinel|masters", 2, kFlags, "@connection", kNoKeys, with_view(run::masters),
               "Lists this gateway as the one master."},
              {"sentinel|sentinels", 3, kFlags, "@connection", kNoKeys, with_view(run::sentinels),
               "Lists the other gateways."},
              {"sentinel|replicas", 3, kFlags, "@connection", kNoKeys, run::no_replicas,
               "Returns an empty list."},
              {"sentinel|slaves", 3, kFlags, "@connection", kNoKeys, run::no_replicas,
               "Returns an empty list."},
              {"sentinel|myid", 2, kFlags, "@connection", kNoKeys, with_view(run::my_id),
               "Gives this node's name."},
              {"ash.part|receivers", 4, redis::kPeersOnly | redis::kAdmin | redis::kNoScript,
               "@ashlar", kNoKeys, with_view(run::receivers),
               "Internal: counts the subscribers that a message would reach."}});
  for (const std::string_view name : {"publish", "spublish"})
    table->set_gateway_handler(name, with_view(run::publish));
  for (const std::string_view name : {"pubsub|channels", "pubsub|shardchannels"})
    table->set_gateway_handler(name, with_view(run::channels));
  for (const std::string_view name : {"pubsub|numsub", "pubsub|shardnumsub"})
    table->set_gateway_handler(name, with_view(run::subscribers));
  table->set_gateway_handler("pubsub|numpat", with_view(run::patterns));
  add_gateway_feed(table);
}

}  // namespace ashlar::cluster
