#include "server/run/request_hooks.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "resp/numbers.h"
#include "server/run/writer.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace hook_commands {
namespace {

constexpr CommandFlags kPausedFlags = kWrite | kPublishes | kOwnCommit | kCommitsAside;

bool may_write(const Command& command, Arguments arguments, Shard& shard) {
  if (!command.has(kPausedFlags)) return false;
  if (!command.only_reads) return true;
  TransactionState snapshot(shard.engine(), {.read_only = true});
  Store store(snapshot, shard.ids);
  return !command.only_reads(arguments, store);
}

// The client's request, with the commands that it would run for MULTI.
bool may_write(const Client& client, Shard& shard) {
  const Command& command = *client.request().command;
  if (may_write(command, client.arguments_of(client.request()), shard)) return true;
  if (!command.has(kRunsQueue) || !client.is_in_multi()) return false;
  return std::ranges::any_of(*client.queue, [&](const QueuedCommand& queued) {
    const std::vector<std::string_view> arguments(queued.arguments.begin(), queued.arguments.end());
    return may_write(*queued.command, arguments, shard);
  });
}

std::string source_of(const ClientRecord& client) {
  if (!client.is_unix) return client.address;
  return "unix:" + client.address.substr(0, client.address.rfind(':'));
}

Status monitor(const ServerState* state, Call& call) {
  state->hooks->add_monitor(client_of(call));
  call.reply.ok();
  return {};
}

Status pause(const ServerState* state, Call& call) {
  const std::string_view mode = call.args.size() > 3 ? call.args[3] : "all";
  if (call.args.size() > 4) return syntax_error();
  if (!is_word(mode, "write") && !is_word(mode, "all")) {
    return command_error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  ASHLAR_TRY_ASSIGN(const uint64_t duration_ms, timeout_in_milliseconds(call.args[2]));
  state->hooks->pause(duration_ms, is_word(mode, "all"));
  // The open batches commit before the reply, unless this command is part of one.
  if (call.concurrency != Concurrency::kWriter) {
    for (const auto& shard : state->controls.shards()) shard->writer->run_exclusively([] {});
  }
  call.reply.ok();
  return {};
}

Status turn(const ServerState* state, const std::function<void()>& poke_parking, Call& call) {
  ASHLAR_TRY_ASSIGN(const WriteTurn::Holder id, parse_turn_id(call.args[1]));
  ASHLAR_TRY_ASSIGN(const uint64_t duration_ms, timeout_in_milliseconds(call.args[2]));
  RequestHooks& hooks = *state->hooks;
  if (duration_ms == 0) hooks.turn().end_and_rest(id);
  const bool is_taken =
      duration_ms > 0 && hooks.turn().take(std::chrono::milliseconds(duration_ms), id);
  hooks.update();
  poke_parking();
  // The holder's snapshot must include the open batches.
  if (is_taken) {
    for (const auto& shard : state->controls.shards()) shard->writer->run_exclusively([] {});
  }
  call.reply.integer(is_taken ? 1 : 0);
  return {};
}

}  // namespace
}  // namespace hook_commands

Result<WriteTurn::Holder> parse_turn_id(std::string_view argument) {
  const int64_t id = parse_integer(argument).value_or(0);
  if (id <= 0) return command_error("ERR the id of a turn must be a positive integer");
  return static_cast<WriteTurn::Holder>(id);
}

void RequestHooks::update() {
  const Locked lock(mutex_);
  unsigned active = 0;
  if (is_paused()) active |= kPause;
  if (!monitors_.empty()) active |= kMonitor;
  if (state_.tunables.latency_threshold_ms != 0) active |= kLatency;
  if (state_.tunables.serves_stale_data == 0) active |= kFreshReads;
  if (state_.gauges.lacks_copy) active |= kNoCopy;
  if (turn_.is_taken()) active |= kTurn;
  active_ = active;
}

void RequestHooks::add_monitor(const Client& client) {
  monitors_.add(client);
  update();
}

void RequestHooks::pause(uint64_t duration_ms, bool holds_reads) {
  constexpr uint64_t kLongestPauseMs = UINT64_MAX >> 22;
  const uint64_t end_ns = steady_ns() + std::min(duration_ms, kLongestPauseMs) * 1'000'000;
  const Locked lock(mutex_);
  pause_holds_reads_ = holds_reads || (is_paused() && pause_holds_reads_);
  pause_end_ns_ = std::max(pause_end_ns_.load(), end_ns);
  active_ |= kPause;
}

void RequestHooks::unpause() {
  const Locked lock(mutex_);
  pause_end_ns_ = 0;
}

bool RequestHooks::holds_back(const Client& client, Shard& shard, CommandFlags flags) {
  if (!is_paused()) {
    update();
    return false;
  }
  if (pause_holds_reads_) return (flags & (kIgnoresPause | kNoAuth)) == 0;
  return hook_commands::may_write(client, shard);
}

// A client that hangs up is parked once more without a time to wake, and so is closed.
void RequestHooks::park_until_unpaused(Client& client) const {
  const bool had_hung_up = client.has_hung_up;
  client.suspension.wake_ns = had_hung_up ? UINT64_MAX : pause_end_ns_.load();
  client.suspension.is_over = [this, &client, had_hung_up] {
    return !is_paused() || client.has_hung_up != had_hung_up;
  };
  client.destination = Place::kParked;
}

// A blocked client is served in the batch of the write that wakes it, so it is never parked.
bool RequestHooks::parks_for_turn(Client& client, Shard& shard) {
  const OpenTransaction* const open = client.transaction.get();
  const uint64_t wait_ns = turn_.wait_ns(open != nullptr ? open->turn_id : 0);
  if (!turn_.is_taken()) update();
  if (wait_ns == 0 || client.is_waiting) return false;
  const bool may_commit = open != nullptr
                              ? client.request().command->has(kOwnCommit) && !open->is_read_only
                              : hook_commands::may_write(client, shard);
  if (!may_commit) return false;
  client.suspension.wake_ns = steady_ns() + wait_ns;
  client.suspension.is_over = [this] { return !turn_.is_taken(); };
  client.destination = Place::kParked;
  return true;
}

Result<bool> RequestHooks::before(Client& client, Shard& shard) {
  if (client.route.is_internal()) return true;
  const Command& command = *client.request().command;
  const CommandFlags queued = command.has(kRunsQueue) ? client.queued_flags : 0;
  const CommandFlags flags = command.flags | (queued & ~CommandFlags{kIgnoresPause});
  if (has(kFreshReads) && shard.is_following && !state_.gauges.is_link_up &&
      (flags & (kRead | kWrite | kRefusedIfStale)) != 0) {
    return command_error(
        "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.");
  }
  if (has(kNoCopy) && (flags & (kRead | kScript | kWholeShard)) != 0)
    return command_error("LOADING this replica has no copy of its primary yet");
  if (has(kPause) && holds_back(client, shard, flags)) {
    park_until_unpaused(client);
    return false;
  }
  if (has(kTurn) && parks_for_turn(client, shard)) return false;
  client.monitor_lines.clear();  // of an attempt that was undone
  client.observer = has(kMonitor | kLatency) ? this : nullptr;
  return true;
}

void RequestHooks::note_nested(const Call& call) const {
  if (!has(kMonitor)) return;
  Client& client = client_of(call);
  append_monitor_line(call.command, call.args, call.database,
                      call.is_in_script ? "lua" : hook_commands::source_of(*client.record),
                      &client.monitor_lines);
}

void RequestHooks::after(Client& client, uint64_t duration_ns) {
  static const Categories kFast = parse_categories("@fast");
  if (client.route.is_forwarded()) return;  // its gateway shows it
  client.observer = nullptr;
  const Command& command = *client.request().command;
  state_.latency_log.add((command.categories & kFast) != 0 ? "fast-command" : "command",
                         duration_ns, state_.tunables.latency_threshold_ms);
  std::string nested;
  nested.swap(client.monitor_lines);
  // A blocking command was shown when it began to wait.
  if (!has(kMonitor) || client.wait_ticket != 0) return;
  std::string own;
  append_monitor_line(command, client.arguments_of(client.request()), client.database,
                      hook_commands::source_of(*client.record), &own);
  if (!monitors_.send(command.has(kRunsQueue) ? nested + own : own + nested)) update();
}

void add_hook_commands(ServerState* state, std::function<void()> poke_parking) {
  state->hooks = std::make_shared<RequestHooks>(state);
  state->commands->add(
      "transactions",
      {{"ash.turn", 3, kSlow | kBroadcasts | kNoMulti | kNoTransaction, "@write",
        all_keys(use::kRemove), std::bind_front(hook_commands::turn, state, poke_parking),
        "Briefly holds back other writes for a transaction that keeps conflicting.",
        cluster_role(ClusterRole::kWriteTurn)}});
  const auto unpause = [state, poke = std::move(poke_parking)](Call& call) {
    state->hooks->unpause();
    poke();
    call.reply.ok();
    return Status();
  };
  state->commands->add("server",
                       {{"monitor", 1, kAdmin | kLoopThread | kNoTransaction | kNeedsConnection, "",
                         all_keys(use::kRead), std::bind_front(hook_commands::monitor, state),
                         "Streams the commands of all clients."}});
  state->monitor_command = state->commands->find("monitor");
  state->commands->add(
      "connection",
      {{"client|pause", -3, kAdmin | kSlow | kNoScript, "@connection", kNoKeys,
        std::bind_front(hook_commands::pause, state), "Holds back all commands, or all writes."},
       {"client|unpause", 2, kAdmin | kNoScript | kIgnoresPause, "@connection", kNoKeys, unpause,
        "Ends CLIENT PAUSE."}});
}

}  // namespace ashlar::redis
