// SLOWLOG, SAVE, SHUTDOWN and the other small commands about the server.
#include <chrono>
#include <string>
#include <vector>

#include "commands/core/session.h"
#include "server/admin/admin_families.h"
#include "server/admin/backups.h"

namespace ashlar::redis::server_commands {
namespace {

constexpr int64_t kDefaultSlowLogCount = 10;

Status slowlog_get(ServerState& state, Call& call) {
  if (call.args.size() > 3) return syntax_error();
  int64_t count = kDefaultSlowLogCount;
  if (call.args.size() == 3) {
    ASHLAR_TRY_ASSIGN(count, integer_argument(call.args[2], -1, INT64_MAX,
                                              "ERR count should be greater than or equal to -1"));
  }
  const auto entries = state.slow_log.newest(count < 0 ? UINT64_MAX : count);
  Reply& reply = call.reply;
  reply.array(entries.size());
  for (const SlowLog::Entry& entry : entries) {
    ASHLAR_TRY(call.keep_going());
    reply.array(6);
    for (const uint64_t number : {entry.id, entry.time_s, entry.duration_us}) {
      reply.integer(static_cast<int64_t>(number));
    }
    reply.array(entry.arguments.size());
    for (const std::string& argument : entry.arguments) reply.bulk(argument);
    reply.bulk(entry.address);
    reply.bulk(entry.client_name);
  }
  return {};
}

Status slowlog_len(ServerState& state, Call& call) {
  call.reply.integer(static_cast<int64_t>(state.slow_log.size()));
  return {};
}

Status slowlog_reset(ServerState& state, Call& call) {
  state.slow_log.clear();
  call.reply.ok();
  return {};
}

Status time(Call& call) {
  const int64_t now_us =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1);
  call.reply.array(2);
  call.reply.bulk(std::to_string(now_us / 1'000'000));
  call.reply.bulk(std::to_string(now_us % 1'000'000));
  return {};
}

Status module_list(Call& call) {
  reply_modules(call.reply);
  return {};
}

Status save(Backups& backups, Call& call) {
  ASHLAR_TRY(backups.save());
  call.reply.ok();
  return {};
}

Status bgsave(Backups& backups, Call& call) {
  if (call.args.size() > 2 || (call.args.size() == 2 && !is_word(call.args[1], "schedule"))) {
    return syntax_error();
  }
  ASHLAR_TRY(backups.save_in_background());
  call.reply.status("Background saving started");
  return {};
}

Status lastsave(Backups& backups, Call& call) {
  call.reply.integer(backups.progress().last_success_s);
  return {};
}

// Every acknowledged write is already stored, so the options change nothing.
Status shutdown(ServerState& state, Call& call) {
  if (call.args.size() == 2 && is_word(call.args[1], "abort")) {
    return command_error("ERR No shutdown in progress.");
  }
  for (const std::string_view option : call.args.subspan(1)) {
    if (!is_word(option, "nosave") && !is_word(option, "save") && !is_word(option, "now") &&
        !is_word(option, "force")) {
      return syntax_error();
    }
  }
  state.log(LogLevel::kInfo, "shutdown requested", {{"client", std::to_string(call.session.id)}});
  // Clients take any reply for a failure, and the closed connection for success.
  call.session.reply_mode = ReplyMode::kOff;
  call.session.is_closing = true;
  state.controls.request_stop();
  return {};
}

}  // namespace
}  // namespace ashlar::redis::server_commands

namespace ashlar::redis {

void reply_modules(Reply& reply) {
  reply.array(1);
  reply.map(4);
  reply.bulk("name");
  reply.bulk(kJsonModuleName);
  reply.bulk("ver");
  reply.integer(kJsonModuleVersion);
  reply.bulk("path");
  reply.bulk("");
  reply.bulk("args");
  reply.array(0);
}

void add_server_commands(ServerState* state, const std::shared_ptr<Backups>& backups) {
  namespace run = server_commands;
  const auto with_backups = [&](Status (*handler)(Backups&, Call&)) {
    return [backups, handler](Call& call) { return handler(*backups, call); };
  };
  // Never part of a batch, so a backup holds the writes that precede it in a pipeline.
  constexpr CommandFlags kBackup = kAdmin | kSlow | kNoMulti | kNoScript | kNoTransaction;
  state->commands->add(
      "server", {
                    {"slowlog|get", -2, kAdmin | kNondeterministic, "", all_keys(use::kRead),
                     with_state(state, run::slowlog_get), "Gives the newest slow commands.",
                     cluster_tips(RequestPolicy::kAllNodes)},
                    {"slowlog|len", 2, kAdmin | kNondeterministic, "", kNoKeys,
                     with_state(state, run::slowlog_len), "Counts the entries of the slow log.",
                     cluster_tips(RequestPolicy::kAllNodes, ResponsePolicy::kSum)},
                    {"slowlog|reset", 2, kAdmin, "", kNoKeys, with_state(state, run::slowlog_reset),
                     "Empties the slow log.",
                     cluster_tips(RequestPolicy::kAllNodes, ResponsePolicy::kAllSucceeded)},
                    {"time", 1, kNondeterministic, "@fast", kNoKeys, run::time,
                     "Gives the seconds and microseconds since 1970."},
                    {"module|list", 2, kAdmin | kNoScript | kUnordered, "", kNoKeys,
                     run::module_list, "Lists the modules whose commands are built in."},
                    {"save", 1, kBackup, "", kNoKeys, with_backups(run::save),
                     "Adds a backup to the backup folder.", cluster_role(ClusterRole::kSave)},
                    {"bgsave", -1, kBackup, "", kNoKeys, with_backups(run::bgsave),
                     "Starts a backup without waiting for it.", cluster_role(ClusterRole::kSave)},
                    {"lastsave", 1, kNondeterministic, "@admin @fast @dangerous", kNoKeys,
                     with_backups(run::lastsave),
                     "Gives the time of the last backup, or of the server's start."},
                    {"shutdown", -1, kAdmin | kLoopThread | kNoScript, "", kNoKeys,
                     with_state(state, run::shutdown), "Stops the server cleanly."},
                });
}

}  // namespace ashlar::redis
