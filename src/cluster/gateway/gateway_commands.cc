#include "cluster/gateway/gateway_commands.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "cluster/gateway/transaction_queries.h"

namespace ashlar::cluster::gateway_commands {
namespace {

using redis::Call;

// A node that does not answer has no subscribers that a message would reach.
std::vector<redis::ReplyValue> ask_nodes(const ClusterView& view, const Words& command,
                                         bool asks_self) {
  std::vector<redis::ReplyValue> replies;
  for (auto& [id, reply] : view.client.call_nodes(command, asks_self ? 0 : view.self())) {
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

// [GATE-2] The sender, and a mark. All nodes get this at once. A mark can be lost like a message.
Status await_delivery(const ClusterView& view, Call& call) {
  constexpr uint64_t kMarkTimeoutMs = 1000;
  redis::Suspension& suspension = redis::client_of(call).suspension;
  const auto has_mark = [&view, mark = call.args[3]] { return view.publications.has_mark(mark); };
  if (call.args[2] == std::to_string(view.self())) {
    view.publications.send_mark(call.args[3]);
  } else if (!has_mark() && !suspension.has_timed_out()) {
    suspension.begin(kMarkTimeoutMs);
    suspension.is_over = has_mark;
    return {};
  }
  call.reply.ok();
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

// This node comes first, so that a mistake changes nothing.
Status change_users(const ClusterView& view, Call& call) {
  if (view.self() == 0) return redis::command_error("CLUSTERDOWN The cluster is down");
  ASHLAR_TRY(call.command.handler(call));
  const std::string missed = missed_nodes(
      view, view.client.call_nodes(with_arguments({}, call.args), view.self()), view.self());
  if (missed.empty()) return {};
  return redis::command_error("UNCERTAIN the command has not succeeded on " + missed +
                              "; check that node, and repeat the command");
}

Status change_own_users(const redis::Handler& own, Call& call) {
  const redis::Route& route = redis::client_of(call).route;
  const bool is_for_all = (route.is_gateway() || route.is_forwarded()) &&
                          view_of(call).context.directory.topology()->nodes.size() > 1;
  return is_for_all && call.replacement == nullptr ? refuse_on_gateway(call.command) : own(call);
}

}  // namespace
}  // namespace ashlar::cluster::gateway_commands

namespace ashlar::cluster {

Status refuse_on_gateway(const redis::Command& command) {
  const char* const advice =
      command.in_cluster->coordinator || command.in_cluster->gateway
          ? "' covers all shards; send it outside MULTI and scripts"
          : "' covers one shard; send it to a node's --port, after ASH.SHARD";
  return redis::command_error(redis::ErrorKind::kCrossShard,
                              "'" + std::string(command.name) + advice);
}

void add_gateway_commands(redis::CommandTable* table) {
  namespace run = gateway_commands;
  using redis::kNoKeys;
  constexpr redis::CommandFlags kPart = redis::kPeersOnly | redis::kAdmin | redis::kNoScript;
  table->add("cluster",
             {{"ash.part|receivers", 4, kPart, "@ashlar", kNoKeys, with_view(run::receivers),
               "Internal: counts the subscribers that a message would reach."},
              {"ash.part|delivered", 4, kPart, "@ashlar", kNoKeys, with_view(run::await_delivery),
               "Internal: waits for the messages that a node has sent."}});
  table->handlers_of(ClusterRole::kPublish).gateway = with_view(run::publish);
  table->handlers_of(ClusterRole::kListChannels).gateway = with_view(run::channels);
  table->handlers_of(ClusterRole::kCountSubscribers).gateway = with_view(run::subscribers);
  table->handlers_of(ClusterRole::kCountPatterns).gateway = with_view(run::patterns);
  // SharedSettings replaces the first two.
  using enum ClusterRole;
  for (const ClusterRole role : {kSetUser, kDeleteUsers, kUsersFile})
    table->handlers_of(role) = {{}, with_view(run::change_users), run::change_own_users};
  add_gateway_feed(table);
  add_transaction_queries(table);
  add_gateway_engine_commands(table);
}

}  // namespace ashlar::cluster
