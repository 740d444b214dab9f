// CLIENT and its subcommands.
#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "commands/core/session.h"
#include "server/access/client_description.h"
#include "server/access/users.h"
#include "server/admin/admin_families.h"

namespace ashlar::redis::client_commands {
namespace {

using Clients = std::vector<std::shared_ptr<ClientRecord>>;

constexpr std::size_t kMaximumLabelBytes = 1024;
constexpr uint64_t kStepsPerListedClient = 30;

// Labels appear unquoted in CLIENT LIST, so they have neither spaces nor control characters.
Status set_label(ServerState& state, const Call& call, std::string ClientRecord::Labels::* label,
                 std::string_view value, const std::string& what) {
  if (value.size() > kMaximumLabelBytes) {
    return command_error("ERR " + what + " cannot be longer than " +
                         std::to_string(kMaximumLabelBytes) + " bytes.");
  }
  if (std::any_of(value.begin(), value.end(), [](char c) { return c < '!' || c > '~'; })) {
    return command_error("ERR " + what + " cannot contain spaces, newlines or special characters.");
  }
  if (const auto client = state.clients.find(call.session.id)) {
    const Locked lock(client->mutex);
    client->labels.*label = value;
  }
  return {};
}

Status id(Call& call) {
  call.reply.integer(static_cast<int64_t>(call.session.id));
  return {};
}

Status setname(ServerState& state, Call& call) {
  ASHLAR_TRY(set_client_name(state, call, call.args[2]));
  call.reply.ok();
  return {};
}

Status getname(ServerState& state, Call& call) {
  const auto client = state.clients.find(call.session.id);
  std::string name;
  if (client != nullptr) {
    const Locked lock(client->mutex);
    name = client->labels.name;
  }
  name.empty() ? call.reply.null() : call.reply.bulk(name);
  return {};
}

Status setinfo(ServerState& state, Call& call) {
  using Labels = ClientRecord::Labels;
  if (is_word(call.args[2], "lib-name")) {
    ASHLAR_TRY(set_label(state, call, &Labels::library_name, call.args[3], "lib-name"));
  } else if (is_word(call.args[2], "lib-ver")) {
    ASHLAR_TRY(set_label(state, call, &Labels::library_version, call.args[3], "lib-ver"));
  } else {
    return command_error("ERR Unrecognized option '" + excerpt(call.args[2]) + "'");
  }
  call.reply.ok();
  return {};
}

// --- Listing ---

Result<ClientType> type_argument(std::string_view text) {
  if (is_word(text, "normal")) return ClientType::kNormal;
  if (is_word(text, "pubsub")) return ClientType::kPubSub;
  if (is_word(text, "master")) return ClientType::kPrimary;
  if (is_word(text, "replica") || is_word(text, "slave")) return ClientType::kReplica;
  return command_error("ERR Unknown client type '" + excerpt(text) + "'");
}

std::string describe(const ClientRecord& client, const Call& call) {
  const bool is_caller = client.id == call.session.id;
  return describe_client(client, is_caller ? &call.session : nullptr,
                         is_caller ? &call.command : nullptr) +
         "\n";
}

Result<Clients> listed_clients(const ServerState& state, const Call& call) {
  const Arguments options = call.args.subspan(2);
  if (options.empty()) return state.clients.all();
  Clients clients;
  if (options.size() == 2 && is_word(options[0], "type")) {
    ASHLAR_TRY_ASSIGN(const ClientType type, type_argument(options[1]));
    clients = state.clients.all();
    std::erase_if(clients, [&](const auto& client) { return type_of(*client) != type; });
    return clients;
  }
  if (options.size() < 2 || !is_word(options[0], "id")) return syntax_error();
  for (const std::string_view text : options.subspan(1)) {
    ASHLAR_TRY(call.keep_going());
    ASHLAR_TRY_ASSIGN(const int64_t wanted, integer_argument(text, "ERR Invalid client ID"));
    if (auto client = state.clients.find(static_cast<uint64_t>(wanted))) {
      clients.push_back(std::move(client));
    }
  }
  return clients;
}

Status list(ServerState& state, Call& call) {
  ASHLAR_TRY_ASSIGN(const Clients clients, listed_clients(state, call));
  ASHLAR_TRY(call.allowance().spend(clients.size() * kStepsPerListedClient));
  std::string lines;
  for (const auto& client : clients) {
    const std::string line = describe(*client, call);
    ASHLAR_TRY(call.allowance().charge(line.size()));
    lines += line;
  }
  call.reply.verbatim(lines);
  return {};
}

Status info(ServerState& state, Call& call) {
  const auto client = state.clients.find(call.session.id);
  call.reply.verbatim(client ? describe(*client, call) : "");
  return {};
}

// --- Acting on other clients ---

struct KillFilter {
  std::optional<uint64_t> id;
  std::optional<ClientType> type;
  std::optional<std::string_view> address;
  std::optional<std::string_view> local_address;
  std::optional<std::string_view> user;
  uint64_t minimum_age_s = 0;
  bool skips_caller = true;

  bool matches(const ClientRecord& client) const {
    return (!id || *id == client.id) && (!type || *type == type_of(client)) &&
           (!user || *user == user_name_of(client)) && (!address || *address == client.address) &&
           (!local_address || *local_address == client.local_address) &&
           (steady_ns() - client.connected_ns) / 1'000'000'000 >= minimum_age_s;
  }
};

Status add_to_filter(const Users& users, std::string_view name, std::string_view value,
                     KillFilter* filter) {
  if (is_word(name, "id")) {
    ASHLAR_TRY_ASSIGN(filter->id, integer_argument(value, 1, INT64_MAX,
                                                   "ERR client-id should be greater than 0"));
  } else if (is_word(name, "maxage")) {
    ASHLAR_TRY_ASSIGN(const int64_t age_s,
                      integer_argument(value, "ERR maxage is not an integer or out of range"));
    if (age_s <= 0) return command_error("ERR maxage should be greater than 0");
    filter->minimum_age_s = static_cast<uint64_t>(age_s);
  } else if (is_word(name, "type")) {
    ASHLAR_TRY_ASSIGN(filter->type, type_argument(value));
  } else if (is_word(name, "addr")) {
    filter->address = value;
  } else if (is_word(name, "laddr")) {
    filter->local_address = value;
  } else if (is_word(name, "user")) {
    if (users.find(value) == nullptr)
      return command_error("ERR No such user '" + excerpt(value) + "'");
    filter->user = value;
  } else if (is_word(name, "skipme") && (is_word(value, "yes") || is_word(value, "no"))) {
    filter->skips_caller = is_word(value, "yes");
  } else {
    return syntax_error();
  }
  return {};
}

int64_t kill_matching(const ServerState& state, Session& caller, const KillFilter& filter) {
  int64_t killed = 0;
  for (const auto& client : state.clients.all()) {
    const bool is_caller = client->id == caller.id;
    if (!filter.matches(*client) || (is_caller && filter.skips_caller)) continue;
    if (is_caller) {
      caller.is_closing = true;
    } else {
      client->kill();
    }
    ++killed;
  }
  return killed;
}

Status kill(ServerState& state, Call& call) {
  ASHLAR_TRY(call.allowance().spend(state.clients.size()));
  KillFilter filter;
  if (call.args.size() == 3) {
    filter.address = call.args[2];
    filter.skips_caller = false;
    if (kill_matching(state, call.session, filter) == 0) return command_error("ERR No such client");
    call.reply.ok();
    return {};
  }
  for (std::size_t i = 2; i < call.args.size(); i += 2) {
    if (i + 1 == call.args.size()) return syntax_error();
    ASHLAR_TRY(add_to_filter(*state.users, call.args[i], call.args[i + 1], &filter));
  }
  call.reply.integer(kill_matching(state, call.session, filter));
  return {};
}

Status unblock(ServerState& state, Call& call) {
  if (call.args.size() > 4) return syntax_error();
  const std::string_view reason = call.args.size() == 4 ? call.args[3] : "timeout";
  if (!is_word(reason, "timeout") && !is_word(reason, "error")) {
    return command_error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  ASHLAR_TRY_ASSIGN(const int64_t target, integer_argument(call.args[2]));
  const bool was_blocked =
      state.controls.unblock(static_cast<uint64_t>(target), is_word(reason, "error"));
  call.reply.integer(was_blocked ? 1 : 0);
  return {};
}

// --- Modes ---

Status reply(Call& call) {
  ReplyMode& mode = call.session.reply_mode;
  if (is_word(call.args[2], "on")) {
    mode = ReplyMode::kOn;
  } else if (is_word(call.args[2], "off")) {
    mode = ReplyMode::kOff;
  } else if (is_word(call.args[2], "skip")) {
    if (mode != ReplyMode::kOff) mode = ReplyMode::kSkipNext;
  } else {
    return syntax_error();
  }
  call.reply.ok();
  return {};
}

// The limit on client memory has no exceptions, and access times are not tracked.
Status ignore_switch(Call& call) {
  if (!is_word(call.args[2], "on") && !is_word(call.args[2], "off")) return syntax_error();
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::redis::client_commands

namespace ashlar::redis {

Status set_client_name(ServerState& state, const Call& call, std::string_view name) {
  return client_commands::set_label(state, call, &ClientRecord::Labels::name, name, "Client names");
}

void add_client_commands(ServerState* state) {
  namespace run = client_commands;
  state->commands->add(
      "connection",
      {
          {"client|id", 2, kNoScript, "@connection", kNoKeys, run::id,
           "Gives this connection's id."},
          {"client|setname", 3, kNoScript, "@connection", kNoKeys, with_state(state, run::setname),
           "Names this connection."},
          {"client|getname", 2, kNoScript, "@connection", kNoKeys, with_state(state, run::getname),
           "Gives this connection's name."},
          {"client|setinfo", 4, kNoScript, "@connection", kNoKeys, with_state(state, run::setinfo),
           "Records the client library's name or version."},
          {"client|info", 2, kNoScript | kNondeterministic, "@connection", kNoKeys,
           with_state(state, run::info), "Describes this connection."},
          {"client|list", -2, kAdmin | kNoScript | kNondeterministic, "@connection", kNoKeys,
           with_state(state, run::list), "Describes the connections, one on each line.",
           cluster_role(ClusterRole::kListClients)},
          {"client|kill", -3, kAdmin | kNoScript, "@connection", kNoKeys,
           with_state(state, run::kill), "Closes the connections that match a filter.",
           cluster_role(ClusterRole::kEndClients)},
          {"client|unblock", -3, kAdmin | kNoScript, "@connection", kNoKeys,
           with_state(state, run::unblock), "Ends another connection's blocking command.",
           cluster_role(ClusterRole::kEndClients)},
          {"client|reply", 3, kLoopThread | kNoScript | kNeedsConnection, "@connection", kNoKeys,
           run::reply, "Turns replies on or off, or skips the next."},
          {"client|no-evict", 3, kAdmin | kNoScript, "@connection", kNoKeys, run::ignore_switch,
           "Is accepted, and has no effect."},
          {"client|no-touch", 3, kNoScript, "@connection", kNoKeys, run::ignore_switch,
           "Is accepted; no command records access times."},
      });
}

}  // namespace ashlar::redis
