#include "server/run/transaction_commands.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <ranges>
#include <utility>

#include "api/database_internals.h"
#include "commands/core/probes.h"
#include "resp/numbers.h"
#include "server/run/request_hooks.h"
#include "server/run/router.h"
#include "server/run/writer.h"

namespace ashlar::redis::transaction_commands {
namespace {

// A watch and its entry in the table, besides the key.
constexpr std::size_t kBytesPerWatch = 192;
constexpr std::size_t kBytesPerSavepoint = 128;
// A key that is watched again is looked for among so many. Watching it twice does no harm.
constexpr std::ptrdiff_t kComparedWatches = 64;

Status multi(Call& call) {
  if (call.session.is_in_multi()) return command_error("ERR MULTI calls can not be nested");
  call.session.queue = std::make_shared<std::vector<QueuedCommand>>();
  call.reply.ok();
  return {};
}

Status discard(Call& call) {
  if (!call.session.is_in_multi()) return command_error("ERR DISCARD without MULTI");
  call.session.discard();
  call.reply.ok();
  return {};
}

Status exec(Call& call) {
  if (!call.session.is_in_multi()) return command_error("ERR EXEC without MULTI");
  const BatchState taken = call.session;
  call.session.discard();
  if (taken.queue_has_error) {
    return command_error("EXECABORT Transaction discarded because of previous errors.");
  }
  const auto is_violated = [&](const Watch& watch) {
    return watch.is_violated(call.store.now_ms());
  };
  if (std::ranges::any_of(taken.watches, is_violated)) {
    call.reply.null_array();
    return {};
  }
  call.reply.array(taken.queued_count);
  int database = call.database;
  std::vector<std::string_view> arguments;
  ReadAhead ahead(taken.queue->size(), [&](std::size_t i) {
    probe_queued(call.store, call.session, (*taken.queue)[i]);
  });
  for (const QueuedCommand& queued : *taken.queue) {
    ahead.next();
    arguments.assign(queued.arguments.begin(), queued.arguments.end());
    const Status status = run_nested(call, *queued.command, arguments, &database, &call.reply);
    if (!status.ok()) return aborted_exec(status);
  }
  call.database = database;
  return {};
}

WriterState& writer_of(const Call& call) {
  return client_of(call).shard->writer->state();
}

Status add_watches(Call& call) {
  std::string buffer;
  Object object;
  auto ahead = keys_ahead(call, call.args.subspan(1), false);
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    ahead.next();
    ASHLAR_TRY(call.allowance().charge(kBytesPerWatch + call.args[i].size()));
    ASHLAR_TRY(call.store.describe(call.key(i), &object));
    auto key = writer_of(call).watches.watch(stored_key(call.key(i), &buffer));
    const auto first_watches = call.session.watches | std::views::take(kComparedWatches);
    if (std::ranges::count(first_watches, key, &Watch::key) > 0) continue;
    const WatchedKey seen = *key;
    call.session.watches.push_back({std::move(key), seen, object.exists(), object.expires_at_ms});
    call.session.queued_bytes += kBytesPerWatch + call.args[i].size();
  }
  call.reply.ok();
  return {};
}

Status watch(Call& call) {
  Session& session = call.session;
  if (session.is_in_multi()) return command_error("ERR WATCH inside MULTI is not allowed");
  const std::size_t count = session.watches.size();
  const std::size_t bytes = session.queued_bytes;
  Status status = add_watches(call);
  if (status.is(StatusCode::kBusy)) {  // it runs again
    session.watches.resize(count);
    session.queued_bytes = bytes;
  }
  return status;
}

Status unwatch(Call& call) {
  call.session.discard();
  call.reply.ok();
  return {};
}

// On the client's shard, of which the caller has a lease.
void open_state(const ServerState& state, const Client& client, OpenTransaction* open) {
  const std::chrono::milliseconds age_limit(open->is_read_only ? state.tunables.snapshot_age_ms
                                                               : state.tunables.transaction_age_ms);
  Shard& shard = *client.shard;
  open->state = std::make_shared<TransactionState>(
      shard.engine(),
      TransactionOptions{
          .isolation = open->is_serializable ? Isolation::kSerializable : Isolation::kSnapshot,
          .read_only = open->is_read_only,
          .age_limit = age_limit,
          .owner = "client " + std::to_string(client.id),
          .immediate_uniqueness = open->has_immediate_uniqueness},
      &DatabaseInternals::indexes(shard.database()));
  open->state->set_validates_expiry(true);
  // In a cluster, the shard's locks decide, since a writer may commit on other shards only.
  open->state->allow_backdating(open->turn_id != 0 && state.router == nullptr);
  if (open->rebases && state.router == nullptr) open->state->allow_rebase();
  open->lease = std::make_shared<Shard::Lease>(shard.share());
  open->shard = &shard;
}

Status begin(const ServerState* state, Call& call) {
  auto open = std::make_unique<OpenTransaction>();
  bool replies_sequence = false;
  for (std::size_t at = 1; at < call.args.size(); ++at) {
    const std::string_view option = call.args[at];
    if (is_word(option, "snapshot") && open->is_serializable) {
      open->is_serializable = false;
    } else if (is_word(option, "immediate")) {
      open->has_immediate_uniqueness = true;
    } else if (is_word(option, "readonly")) {
      open->is_read_only = true;
    } else if (is_word(option, "rebase")) {
      open->rebases = true;
    } else if (is_word(option, "sequence")) {
      replies_sequence = true;
    } else if (is_word(option, "nofeed") || is_word(option, "deferred")) {
      open->has_feed = false;
      open->is_deferred = open->is_deferred || is_word(option, "deferred");
    } else if (is_word(option, "turn") && ++at < call.args.size()) {
      ASHLAR_TRY_ASSIGN(open->turn_id, parse_turn_id(call.args[at]));
    } else {
      return command_error(
          "ERR syntax error; the usage is ASH.BEGIN [SNAPSHOT] [READONLY] [IMMEDIATE] [SEQUENCE] "
          "[TURN id] [NOFEED] [DEFERRED] [REBASE]");
    }
  }
  if (client_of(call).route.is_gateway()) {
    ASHLAR_TRY_ASSIGN(open->span, state->router->begin(client_of(call), *open));
  } else {
    open_state(*state, client_of(call), open.get());
  }
  const auto sequence = static_cast<int64_t>(open->span != nullptr ? open->span->sequence()
                                                                   : open->state->sequence());
  call.session.transaction = std::move(open);
  replies_sequence ? call.reply.integer(sequence) : call.reply.ok();
  return {};
}

Status require_transaction(const Call& call) {
  if (call.session.transaction != nullptr) return {};
  return command_error("ERR '" + std::string(call.command.name) + "' without ASH.BEGIN");
}

struct CommitClauses {
  uint64_t successes = 0;  // [QUEUE-1] so many commands before it must have succeeded
  ScanStops stops;         // [TXN-10]
};

Result<CommitClauses> parse_commit_clauses(const Call& call) {
  CommitClauses clauses;
  std::string buffer;
  for (Arguments left = call.args.subspan(1); !left.empty();) {
    const bool is_reverse = is_word(left[0], "stoprev");
    const std::size_t count = is_reverse || is_word(left[0], "stop") ? 3 : 2;
    const int64_t number = left.size() < count ? -1 : parse_integer(left[1]).value_or(-1);
    if (number < 1 || (count == 2 && !is_word(left[0], "ifok"))) {
      return command_error(
          "ERR syntax error; the usage is ASH.COMMIT [IFOK count] [STOP|STOPREV scan key]...");
    }
    if (count == 2) {
      clauses.successes = static_cast<uint64_t>(number);
    } else {
      const std::string_view key =
          left[2].empty() ? "" : stored_key({call.database, left[2]}, &buffer);
      clauses.stops[client_scan(static_cast<uint64_t>(number))] = {std::string(key), is_reverse};
    }
    left = left.subspan(count);
  }
  return clauses;
}

Status commit(ServerState* state, Call& call) {
  ASHLAR_TRY_ASSIGN(const CommitClauses clauses, parse_commit_clauses(call));
  ASHLAR_TRY(require_transaction(call));
  std::unique_ptr<OpenTransaction>& open = client_of(call).committing;
  open = std::move(call.session.transaction);
  ASHLAR_TRY(open->check_age());
  const bool has_writes =
      open->span != nullptr ? open->span->has_writes() : !open->state->writes().empty();
  if (open->has_outdated_permissions && (has_writes || !open->effects.messages.empty())) {
    return command_error(
        "NOPERM the transaction was rolled back, because the user's rules changed while it was "
        "open");
  }
  const Status* const refusal = call.session.write_refusal;
  if (refusal != nullptr && has_writes) return *refusal;
  if (open->successes < clauses.successes) open->is_incomplete = true;
  ASHLAR_TRY(check_complete(*open));
  open->span != nullptr ? open->span->stop_scans(clauses.stops)
                        : open->state->stop_scans(clauses.stops);
  Status status =
      open->span != nullptr ? open->span->commit() : open->state->join(&call.store.transaction());
  if (status.is(StatusCode::kConflict)) ++state->counters.transaction_conflicts;
  if (status.is(StatusCode::kAborted)) return open->check_age();
  if (!status.ok()) return status;
  call.effects.append(open->effects);
  call.reply.ok();
  return {};
}

Status savepoint(Call& call) {
  ASHLAR_TRY(require_transaction(call));
  OpenTransaction& open = *call.session.transaction;
  ASHLAR_TRY(open.check_age());
  if (open.span == nullptr) {
    ASHLAR_TRY(open.state->savepoint(call.args[1]));
  } else {
    open.span->savepoint(call.args[1]);
  }
  open.savepoints.emplace_back(call.args[1], open.effects.messages.size());
  open.savepoint_bytes += kBytesPerSavepoint + 2 * call.args[1].size();
  call.reply.ok();
  return {};
}

Status roll_back_to(OpenTransaction& open, std::string_view name) {
  ASHLAR_TRY(open.check_age());
  const auto found = std::find_if(open.savepoints.rbegin(), open.savepoints.rend(),
                                  [&](const auto& savepoint) { return savepoint.first == name; });
  if (found == open.savepoints.rend()) {
    return command_error(ErrorKind::kNotFound, "no savepoint '" + excerpt(name) + "'");
  }
  if (open.span == nullptr) {
    ASHLAR_TRY(open.state->rollback_to(name));
  } else {
    open.span->rollback_to(name);
  }
  open.effects.truncate(found->second);
  open.savepoints.erase(found.base(), open.savepoints.end());
  return {};
}

Status roll_back(Call& call) {
  const bool has_savepoint = call.args.size() == 3 && is_word(call.args[1], "to");
  if (call.args.size() != 1 && !has_savepoint) {
    return command_error("ERR syntax error; the usage is ASH.ROLLBACK [TO savepoint]");
  }
  ASHLAR_TRY(require_transaction(call));
  if (has_savepoint) {
    ASHLAR_TRY(roll_back_to(*call.session.transaction, call.args[2]));
  } else {
    call.session.roll_back();
  }
  call.reply.ok();
  return {};
}

void add(ServerState* state) {
  constexpr CommandFlags kControl = kNotQueued | kNoScript | kNoTransaction;
  constexpr CommandFlags kInteractive = kNoMulti | kNoScript;
  state->commands->add(
      "transactions",
      {{"multi", 1, kControl, "@fast @transaction", kNoKeys, multi, "Starts to queue commands."},
       {"exec", 1, kControl | kRunsQueue, "@transaction", kNoKeys, exec,
        "Runs the queued commands as one commit."},
       {"discard", 1, kControl, "@fast @transaction", kNoKeys, discard,
        "Drops the queued commands."},
       {"watch", -2, kControl | kWriterThread | kWatches, "@fast @transaction",
        key_range(1, -1, use::kInspect), watch, "Makes EXEC fail if one of the keys changes."},
       {"unwatch", 1, kNoScript, "@fast @transaction", kNoKeys, unwatch,
        "Forgets the watched keys."},
       {"ash.begin", -1, kInteractive | kNoTransaction | kLoopThread | kOnNode | kBegins,
        "@fast @transaction", kNoKeys, std::bind_front(begin, state),
        "Starts a serializable transaction."},
       {"ash.commit", -1, kOwnCommit, "@transaction", kNoKeys, std::bind_front(commit, state),
        "Commits the transaction, or fails with TXCONFLICT."},
       {"ash.savepoint", 2, kInteractive, "@fast @transaction", kNoKeys, savepoint,
        "Names the transaction's writes so far."},
       {"ash.rollback", -1, kInteractive, "@fast @transaction", kNoKeys, roll_back,
        "Undoes the transaction, or its writes since a savepoint."}});
}

}  // namespace
}  // namespace ashlar::redis::transaction_commands

namespace ashlar::redis {

Status check_complete(const OpenTransaction& open) {
  if (!open.is_incomplete) return {};
  return command_error(
      "TXABORTED the transaction was rolled back, because one of its commands was redirected or "
      "refused");
}

Status restart_transaction(const ServerState& state, Client& client) {
  OpenTransaction& open = *client.transaction;
  ASHLAR_TRY(open.check_age());
  transaction_commands::open_state(state, client, &open);
  for (const auto& [name, messages] : open.savepoints) ASHLAR_TRY(open.state->savepoint(name));
  return {};
}

void add_transaction_commands(ServerState* state) {
  transaction_commands::add(state);
}

}  // namespace ashlar::redis
