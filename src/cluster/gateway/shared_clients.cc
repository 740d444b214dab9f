// CLIENT LIST, KILL and UNBLOCK on a gateway, for the connections of all nodes that are up.
#include "cluster/front/command_families.h"
#include "cluster/front/fan_out.h"
#include "cluster/gateway/gateway_commands.h"
#include "resp/numbers.h"

namespace ashlar::cluster::shared_clients {
namespace {

using redis::Call;

// In RESP2. It runs as the caller, whom CLIENT KILL treats specially.
Result<std::string> run_here(const Call& call) {
  std::string text;
  redis::Reply reply(&text, redis::Protocol::kResp2);
  Call own{call.command, call.args, reply, call.store, call.database, call.session, call.effects};
  ASHLAR_TRY(call.command.handler(own));
  text.resize(text.size() - 2);
  return text;
}

Status list(const ClusterView& view, Call& call) {
  ASHLAR_TRY_ASSIGN(std::string lines, run_here(call));
  lines.erase(0, lines.find('\n') + 1);
  for (const auto& [id, reply] :
       view.client.call_nodes(with_arguments({}, call.args), view.self())) {
    if (reply.ok()) lines += reply->text;
  }
  call.reply.verbatim(lines);
  return {};
}

// A connection from before its node has joined has an id that other nodes may have given too.
bool names_early_client(redis::Arguments arguments) {
  for (std::size_t at = 2; at < arguments.size(); ++at) {
    if (is_word(arguments[at - 1], "id") || is_word(arguments[at - 1], "unblock"))
      return std::cmp_less(redis::parse_integer(arguments[at]).value_or(INT64_MAX),
                           kClientIdsPerNode);
  }
  return false;
}

// Each node answers with a count. In the old form of KILL, one answers OK and the others fail.
Status end(const ClusterView& view, Call& call) {
  const bool covers_all =
      view.context.server.settings.cluster.shares_settings ||
      std::ranges::any_of(call.args, [](auto word) { return is_word(word, "user"); });
  if (!covers_all || names_early_client(call.args)) return call.command.handler(call);
  const Result<std::string> own = run_here(call);
  bool has_succeeded = own.ok();
  int64_t count = own.ok() ? redis::parse_integer(own->substr(1)).value_or(0) : 0;
  bool is_count = own.ok() && own->starts_with(':');
  for (const auto& [id, reply] :
       view.client.call_nodes(with_arguments({}, call.args), view.self())) {
    if (!reply.ok()) continue;
    has_succeeded = true;
    is_count = reply->kind == redis::ReplyValue::Kind::kInteger;
    count += reply->number;
  }
  if (!has_succeeded) return own.status();
  is_count ? call.reply.integer(count) : call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::cluster::shared_clients

namespace ashlar::cluster {

void add_shared_clients(redis::CommandTable* table, bool shares_settings) {
  if (shares_settings)
    table->handlers_of(ClusterRole::kListClients).gateway = with_view(shared_clients::list);
  table->handlers_of(ClusterRole::kEndClients).gateway = with_view(shared_clients::end);
}

}  // namespace ashlar::cluster
