#include "cluster/gateway/sentinel.h"

#include "cluster/front/command_families.h"
#include "cluster/gateway/gateway_router.h"

namespace ashlar::cluster::sentinel_commands {
namespace {

using redis::Call;
using Fields = std::vector<std::pair<std::string_view, std::string>>;

NodeId master_for(const Call& call, std::string_view name, const Topology& topology) {
  return static_cast<const GatewayRouter*>(call.session.guard)
      ->sentinel()
      .master_for(name, topology);
}

// The gateway that all sentinels agree on; 0 if none is up.
NodeId first_gateway(const Topology& topology) {
  NodeId unfit = 0;
  for (const auto& [id, node] : topology.nodes) {
    if (node.profile.gateway_port == 0 || !node.is_up()) continue;
    if (node.is_fit()) return id;
    if (unfit == 0) unfit = id;
  }
  return unfit;
}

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

bool can_serve(const ClusterView& view, const Topology& topology) {
  return topology.node(view.self()) != nullptr && !view.context.server.gauges.is_stopping &&
         !misses_a_leader(topology, view.self()) &&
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
  const NodeId named = master_for(call, name, *topology);
  Fields fields = describe(view, *topology, named != 0 ? named : view.self(), std::string(name),
                           named != 0 ? "master" : "master,s_down,o_down");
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
  const NodeId named = master_for(call, call.args[2], *topology);
  if (named == 0) {
    call.reply.null_array();
    return {};
  }
  const net::Address address = gateway_of(*topology->node(named));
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

}  // namespace
}  // namespace ashlar::cluster::sentinel_commands

namespace ashlar::cluster {

NodeId Sentinel::master_for(std::string_view name, const Topology& topology) {
  constexpr std::size_t kMaximumNames = 64;
  constexpr std::size_t kMaximumNameBytes = 256;
  const Locked lock(mutex_);
  if (names_.size() < kMaximumNames && name.size() <= kMaximumNameBytes &&
      name.find(' ') == std::string_view::npos)
    names_.emplace(name);
  note_masters(topology);
  if (!sentinel_commands::can_serve(view_, topology)) return 0;
  return view_.context.server.settings.cluster.shares_settings
             ? sentinel_commands::first_gateway(topology)
             : view_.self();
}

std::set<NodeId> Sentinel::masters(const Topology& topology) const {
  if (view_.context.server.settings.cluster.shares_settings)
    return {sentinel_commands::first_gateway(topology)};
  std::set<NodeId> all;
  for (const auto& [id, node] : topology.nodes) {
    if (node.profile.gateway_port != 0 && node.is_up()) all.insert(id);
  }
  return all;
}

void Sentinel::note_masters(const Topology& topology) {
  for (const NodeId id : masters(topology)) {
    if (id != 0) masters_[id] = sentinel_commands::gateway_of(*topology.node(id));
  }
}

void Sentinel::tick() {
  const redis::ClusterSettings& settings = view_.context.server.settings.cluster;
  const auto topology = view_.context.directory.topology();
  const Locked lock(mutex_);
  if (settings.gateway_port == 0 || topology_version_ == topology->version) return;
  const NodeId successor = sentinel_commands::first_gateway(*topology);
  if (successor == 0 || !sentinel_commands::can_serve(view_, *topology)) return;
  topology_version_ = topology->version;
  const auto earlier = std::exchange(masters_, {});
  note_masters(*topology);
  redis::PubSub& pubsub = view_.context.parts.pubsub;
  constexpr char kChannel[] = "+switch-master";
  // A client may listen here, although it has asked another sentinel.
  if (pubsub.count_subscribers(redis::kChannel, kChannel) > 0) names_.insert(settings.gateway_name);
  const auto words = [](const net::Address& of) {
    return " " + of.host + " " + std::to_string(of.port);
  };
  redis::Effects effects;
  for (const auto& [id, address] : earlier) {
    if (masters_.contains(id)) continue;
    for (const std::string& name : names_) {
      effects.messages.push_back({.channel = kChannel,
                                  .payload = name + words(address) + words(masters_.at(successor)),
                                  .is_for_gateway = true});
    }
  }
  pubsub.deliver_here(&effects);
}

void add_sentinel_commands(redis::CommandTable* table) {
  namespace run = sentinel_commands;
  using redis::kNoKeys;
  constexpr redis::CommandFlags kFlags = redis::kGatewayOnly | redis::kNoScript;
  table->add("cluster",
             {{"sentinel|get-master-addr-by-name", 3, kFlags, "@connection", kNoKeys,
               with_view(run::master_address), "Gives a gateway's address, for any name."},
              {"sentinel|master", 3, kFlags, "@connection", kNoKeys, with_view(run::master),
               "Describes that gateway as the master."},
              {"sentinel|masters", 2, kFlags, "@connection", kNoKeys, with_view(run::masters),
               "Lists that gateway as the one master."},
              {"sentinel|sentinels", 3, kFlags, "@connection", kNoKeys, with_view(run::sentinels),
               "Lists the other gateways."},
              {"sentinel|replicas", 3, kFlags, "@connection", kNoKeys, run::no_replicas,
               "Returns an empty list."},
              {"sentinel|slaves", 3, kFlags, "@connection", kNoKeys, run::no_replicas,
               "Returns an empty list."},
              {"sentinel|myid", 2, kFlags, "@connection", kNoKeys, with_view(run::my_id),
               "Gives this node's name."}});
}

}  // namespace ashlar::cluster
