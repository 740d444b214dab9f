// PING, ECHO, SELECT, AUTH, HELLO, RESET and QUIT.
#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>

#include "commands/core/session.h"
#include "server/access/users.h"
#include "server/admin/admin_families.h"
#include "server/run/client.h"
#include "server/run/tracking.h"

namespace ashlar::redis::connection_commands {
namespace {

Status ping(Call& call) {
  if (call.args.size() > 2) return arity_error("ping");
  const bool has_message = call.args.size() == 2;
  if (call.session.subscription_count > 0 && !call.reply.is_resp3()) {
    call.reply.array(2);
    call.reply.bulk("pong");
    call.reply.bulk(has_message ? call.args[1] : "");
  } else if (has_message) {
    call.reply.bulk(call.args[1]);
  } else {
    call.reply.status("PONG");
  }
  return {};
}

Status echo(Call& call) {
  call.reply.bulk(call.args[1]);
  return {};
}

Status select(Call& call) {
  ASHLAR_TRY_ASSIGN(call.database, database_argument(call.args[1]));
  call.reply.ok();
  return {};
}

Status check_select_in_cluster(Arguments args) {
  return args[1] == "0" ? Status() : not_in_cluster("SELECT");
}

Status auth(ServerState& state, Call& call) {
  if (call.args.size() > 3) return syntax_error();
  const bool names_user = call.args.size() == 3;
  if (!names_user && state.users->find(kDefaultUser)->needs_no_password) {
    return command_error(
        ErrorKind::kNoPasswordSet,
        "AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  ASHLAR_TRY_ASSIGN(
      const bool is_done,
      state.controls.log_in(call, names_user ? call.args[1] : kDefaultUser, call.args.back()));
  if (is_done) call.reply.ok();
  return {};
}

void set_protocol(Call& call, Protocol protocol) {
  call.session.protocol = protocol;
  call.reply.set_protocol(protocol);
}

bool is_replica(const ServerState& state) {
  if (state.router == nullptr) return state.shard->is_following;
  const InfoFields fields = state.controls.describe_replication();
  return std::ranges::count(fields, InfoFields::value_type("role", "slave")) > 0;
}

void reply_greeting(const ServerState& state, Call& call) {
  Reply& reply = call.reply;
  reply.map(7);
  for (const std::string_view text : {"server", "redis", "version"}) reply.bulk(text);
  reply.bulk(kRedisVersion);
  reply.bulk("proto");
  reply.integer(static_cast<int>(reply.protocol()));
  reply.bulk("id");
  reply.integer(static_cast<int64_t>(call.session.id));
  const bool is_gateway = client_of(call).route.is_gateway();
  const char* const role = !is_gateway && is_replica(state) ? "replica" : "master";
  const char* const mode = state.router != nullptr && !is_gateway ? "cluster" : "standalone";
  for (const std::string_view text : {"mode", mode, "role", role, "modules"}) {
    reply.bulk(text);
  }
  reply_modules(reply);
}

Status hello(ServerState& state, Call& call) {
  const Arguments args = call.args;
  int64_t version = static_cast<int>(call.session.protocol);
  if (args.size() > 1) {
    ASHLAR_TRY_ASSIGN(
        version,
        integer_argument(args[1], "ERR Protocol version is not an integer or out of range"));
    if (version != 2 && version != 3) return command_error("NOPROTO unsupported protocol version");
  }
  std::optional<std::string_view> name;
  Arguments login;
  for (std::size_t i = 2; i < args.size(); ++i) {
    if (is_word(args[i], "auth") && i + 2 < args.size()) {
      login = args.subspan(i + 1, 2);
      i += 2;
    } else if (is_word(args[i], "setname") && i + 1 < args.size()) {
      name = args[++i];
    } else {
      return command_error("ERR Syntax error in HELLO option '" + excerpt(args[i]) + "'");
    }
  }
  if (!login.empty()) {
    ASHLAR_TRY_ASSIGN(const bool is_done, state.controls.log_in(call, login[0], login[1]));
    if (!is_done) return {};
  }
  if (!call.session.is_authenticated) {
    return command_error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "AUTH <user> <pass> option can be used to authenticate the client and select the RESP "
        "protocol version at the same time");
  }
  if (name) ASHLAR_TRY(set_client_name(state, call, *name));
  set_protocol(call, static_cast<Protocol>(version));
  reply_greeting(state, call);
  return {};
}

Status reset(ServerState& state, Call& call) {
  Session& session = call.session;
  session.discard();
  session.roll_back();
  state.controls.unsubscribe(session.id);
  if (const auto record = state.clients.find(session.id)) record->is_monitor = false;
  state.tracking->disable(client_of(call));
  session.reply_mode = ReplyMode::kOn;
  state.controls.log_out(call);
  call.database = 0;
  set_protocol(call, Protocol::kResp2);
  ASHLAR_TRY(set_client_name(state, call, ""));
  call.reply.status("RESET");
  return {};
}

Status quit(Call& call) {
  call.session.is_closing = true;
  call.reply.ok();
  return {};
}

}  // namespace
}  // namespace ashlar::redis::connection_commands

namespace ashlar::redis {

void add_connection_commands(ServerState* state) {
  namespace run = connection_commands;
  constexpr CommandFlags kLogin = kLoopThread | kNoAuth | kNoScript | kSecret | kNeedsConnection;
  constexpr CommandFlags kAlways =
      kLoopThread | kNoAuth | kNoScript | kNotQueued | kWhileSubscribed | kNeedsConnection;
  state->commands->add(
      "connection",
      {
          {"ping", -1, kWhileSubscribed | kRefusedIfStale, "@fast @connection", kNoKeys, run::ping,
           "Answers PONG, or the message.",
           cluster_tips(RequestPolicy::kAllShards, ResponsePolicy::kAllSucceeded)},
          {"echo", 2, 0, "@fast @connection", kNoKeys, run::echo, "Answers the message."},
          {"select", 2, 0, "@fast @connection", kNoKeys, run::select,
           "Switches to another numbered database.", cluster_check(run::check_select_in_cluster)},
          {"auth", -2, kLogin, "@fast @connection", kNoKeys, with_state(state, run::auth),
           "Logs in as a user, or as the default one."},
          {"hello", -1, kLogin, "@fast @connection", kNoKeys, with_state(state, run::hello),
           "Chooses the protocol version, and can log in."},
          {"reset", 1, kAlways, "@fast @connection", kNoKeys, with_state(state, run::reset),
           "Puts the connection back into its initial state."},
          {"quit", -1, kAlways, "@fast @connection", kNoKeys, run::quit,
           "Ends the connection after this reply."},
      });
}

}  // namespace ashlar::redis
