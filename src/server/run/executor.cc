#include "server/run/executor.h"

#include <algorithm>
#include <new>
#include <optional>

#include "api/database_internals.h"
#include "server/run/command_memory.h"
#include "server/run/optimistic_run.h"
#include "server/run/placement.h"
#include "server/run/read_misses.h"
#include "server/run/router.h"
#include "server/run/writer_state.h"

namespace ashlar::redis {
namespace {

// After this long a client lets the others of its thread have a turn.
constexpr uint64_t kTurnNs = 1'000'000;
constexpr std::size_t kPrefetchedKeys = 64;
// Many workers run at once, so each starts with this fraction of the memory that a command may use.
constexpr std::size_t kReaderMemoryDivisor = 32;
constexpr std::size_t kScannerMemoryDivisor = 8;

// The parts of a split pipeline run at once, so each starts with a share of the memory.
std::size_t memory_divisor_in_batch(const Client& client) {
  return client.is_part && !client.needs_all_memory ? kReaderMemoryDivisor : 1;
}

void enqueue(Client& client, const Command& command, Arguments arguments) {
  client.queue->push_back({&command, {arguments.begin(), arguments.end()}});
  ++client.queued_count;
  client.queued_flags |= command.flags;
  client.queued_bytes += sizeof(QueuedCommand);
  for (const std::string_view argument : arguments) {
    client.queued_bytes += sizeof(std::string) + argument.size();
  }
}

bool is_refused_write(const Client& client, const Command& command) {
  return client.write_refusal != nullptr && command.has(kWrite | kCommitsAside) &&
         !command.has(kScript);
}

bool may_commit(CommandFlags flags) {
  return (flags & (kWrite | kOwnCommit | kCommitsAside)) != 0;
}

void count_error(ServerState& state, std::string_view text) {
  state.counters.error_replies.fetch_add(1, std::memory_order_relaxed);
  state.counters.errors.add(text.substr(0, text.find('\r')));
}

// An EXEC or a script succeeds even if its reply has errors, or is one. An error that a script only
// passes on counts once.
void count_inner_errors(ServerState& state, Client& client, std::string_view reply) {
  const std::vector<std::string> nested = std::exchange(client.nested_errors, {});
  for (const std::string& text : nested) count_error(state, text);
  if (!reply.starts_with('-')) return;
  reply.remove_prefix(1);
  if (nested.empty() || !reply.starts_with(nested.back())) count_error(state, reply);
}

// `begin` is where the request's reply starts in the output.
void finish_request(Client& client, std::size_t begin) {
  const Command* const command = client.request().command;
  if (OpenTransaction* const open = client.transaction.get()) {
    const bool has_failed = client.output.size() > begin && client.output[begin] == '-';
    open->successes = has_failed ? 0 : open->successes + 1;
  }
  if (client.reply_mode != ReplyMode::kOn) {
    // Confirmations of subscriptions are pushes, which CLIENT REPLY does not suppress.
    const bool is_push = command != nullptr && command->has(kPushes) &&
                         client.output.find_first_of("*>", begin) == begin;
    if (!is_push) client.output.resize(begin);
    if (client.reply_mode == ReplyMode::kSkipThis) client.reply_mode = ReplyMode::kOn;
    if (client.reply_mode == ReplyMode::kSkipNext) client.reply_mode = ReplyMode::kSkipThis;
  }
  if (client.has_caching_choice && !client.is_in_multi()) [[unlikely]]
    client.has_caching_choice = command != nullptr && command->has(kKeepsCachingChoice);
  client.record->last_command.store(command, std::memory_order_relaxed);
  if (command != nullptr && command->has(kBlocking)) {
    client.wait = {};
    client.wait_ticket = 0;
  }
  if (client.suspension.has_begun) client.suspension = {};
  if (client.route.session != nullptr) client.route.session->end_request();
  client.requests[client.next_request++].reply_bytes = client.output.size() - begin;
  client.destination = Place::kLoop;
  client.needs_all_memory = false;
  client.retries = {};
  client.end_request();
  if (client.next_request >= client.probed.end) client.drop_reads();
}

}  // namespace

Venue::Venue(Shard& of, Place at, bool may_write)
    : shard(of),
      place(at),
      is_batch(may_write),
      // A batch needs no read set: nothing else commits while it is open.
      transaction(of.engine(),
                  {.isolation = Isolation::kSnapshot,
                   .read_only = !may_write,
                   .immediate_uniqueness = true},
                  &DatabaseInternals::indexes(of.database())),
      store(transaction, of.ids),
      begun_ns(steady_ns()),
      now_ns(begun_ns) {
  store.set_rank_requests(&of.rank_requests);
  if (is_batch && place == Place::kWriter) store.allow_staging();
}

void Venue::allow_trial_writes() {
  const WriteCompanionSource* const indexes = transaction.source();
  std::destroy_at(&transaction);
  std::construct_at(&transaction, shard.engine(),
                    TransactionOptions{.isolation = Isolation::kSnapshot}, indexes);
}

Executor::Executor(ServerState* state, PubSub* pubsub)
    : state_(*state),
      pubsub_(*pubsub),
      hooks_(*state->hooks),
      gatekeeper_(state, pubsub),
      command_bytes_(most_command_bytes(state->settings)) {}

Status stop_notice() {
  return try_again("the node is stopping");
}

Status retry_if_stopped(const Client& client, Status status) {
  if (!client.is_cancelled || kind_of(status) != ErrorKind::kAborted) return status;
  return stop_notice();
}

void Executor::collect_keys(const Client& client, std::size_t most,
                            std::vector<std::string_view>* keys) {
  if (client.database != 0 || client.is_in_multi()) return;
  const std::size_t end = std::min(client.requests.size(), client.next_request + most);
  for (std::size_t i = client.next_request; i < end && keys->size() < most; ++i) {
    const Request& request = client.requests[i];
    if (request.command == nullptr || !request.command->begins_with_key) continue;
    if (request.argument_count < 2 || request.command->has(kBlindWrite)) continue;
    const std::string_view key = client.arguments[request.first_argument + 1];
    const bool is_repeated = !keys->empty() && keys->back() == key;
    if (!is_repeated && check_key(key).ok()) keys->push_back(key);
  }
}

void Executor::run(Client& client, Place place) {
  run_on_shards(client, place);
  if (client.destination == Place::kLoopWriter || client.destination == Place::kWriter)
    probe_before_batch(state_, client);
}

void Executor::run_on_shards(Client& client, Place place) {
  // A write at the front needs no snapshot.
  if (const Command* const first = client.request().command;
      first != nullptr && state_.router == nullptr && client.is_authenticated &&
      client.subscription_count == 0 && !client.is_in_multi() &&
      needs_batch(client, first->flags)) {
    client.destination = first->has(kNotInlineFlags) ? Place::kWriter : Place::kLoopWriter;
    return;
  }
  constexpr int kMostShardsPerTurn = 32;
  for (int shards = 1; !run_on_shard(client, place) && shards < kMostShardsPerTurn;) ++shards;
}

bool Executor::run_on_shard(Client& client, Place place) {
  const std::shared_ptr<Shard> shard = client.shard;
  const Shard::Lease lease = shard->try_lease();
  if (!lease && shard != state_.shard) {
    client.shard = state_.shard;  // from where the router decides anew
    client.destination = Place::kLoop;
    return place != Place::kLoop;
  }
  if (!lease) {
    park(client, [shard] { return !shard->is_closed(); });
    return true;
  }
  // In this order: a batch that is not open yet begins after `now_ms`.
  const uint64_t now_ms = shard->engine().now_ms();
  const uint64_t oldest_batch_ms = std::min(now_ms, shard->batch_begun_ms.load());
  Venue venue(*shard, place, false);
  if (place == Place::kReader) venue.memory_divisor = kReaderMemoryDivisor;
  if (!is_for_long_commands(place)) venue.store.doubt_expiries_after(oldest_batch_ms);
  thread_local std::vector<std::string_view> keys;
  for (std::size_t done = 0; client.has_request() && !client.is_closing; ++done) {
    if (done % kPrefetchedKeys == 0 && place == Place::kLoop) {
      keys.clear();
      collect_keys(client, kPrefetchedKeys, &keys);
      if (keys.size() > 1) shard->engine().prefetch(keys);
    }
    const Step result =
        place == Place::kScanner ? step_on_scanner(client, venue) : step(client, venue);
    if (client.destination == Place::kFetching)
      probe_requests(state_, client, venue, client.next_request + 1);
    if (result != Step::kDone)
      return place != Place::kLoop || client.destination != Place::kLoop || client.shard == shard;
    pubsub_.deliver(&venue.effects);
    if (is_for_long_commands(place)) break;
    if (place == Place::kLoop && venue.now_ns - venue.begun_ns > kTurnNs) break;
    if (client.output.size() > kOutputPerTurn || client.is_cancelled) break;
  }
  return true;
}

Executor::Step Executor::step_on_scanner(Client& client, Venue& venue) {
  // Others, such as the building of an index, cannot be run a second time.
  const Command* const command = client.request().command;
  if (command != nullptr && (routing_flags(client, *command) & (kRead | kWrite)) != 0) {
    venue.memory_divisor = kScannerMemoryDivisor;
  }
  const Step result = step(client, venue);
  if (!venue.lacked_memory) return result;
  const Locked lock(large_command_mutex_);
  venue.memory_divisor = 1;
  venue.lacked_memory = false;
  return step(client, venue);
}

bool Executor::runs_alone(const Client& client) {
  const Command* const command = client.request().command;
  return command != nullptr && !client.is_in_multi() &&
         needs_solitude(client, routing_flags(client, *command));
}

const Status* Executor::write_refusal(const Shard& shard) const {
  static const Status kReadOnly = replica_refusal();
  static const Status kNoReplicas = command_error("NOREPLICAS Not enough good replicas to write.");
  if (shard.is_paused) return nullptr;  // it is decided after the pause
  if (shard.is_following) return &kReadOnly;
  const bool lacks_replicas = state_.tunables.sync_replicas.load(std::memory_order_relaxed) >
                              state_.gauges.streaming_replicas.load(std::memory_order_relaxed);
  return lacks_replicas ? &kNoReplicas : nullptr;
}

Status Executor::admit(const Client& client, const Command* command, Arguments arguments) const {
  if (command == nullptr) return state_.commands->refuse_unknown(arguments);
  if (!command->accepts_count(arguments.size())) return arity_error(command->name);
  if (!client.is_authenticated && !command->has(kNoAuth)) {
    return command_error("NOAUTH Authentication required.");
  }
  if (client.is_restricted && !command->has(kNoAuth) && !client.route.is_forwarded()) {
    ASHLAR_TRY(gatekeeper_.check(client, *command, arguments));
  }
  if (client.subscription_count > 0 && client.protocol == Protocol::kResp2 &&
      !command->has(kWhileSubscribed)) {
    return command_error("ERR Can't execute '" + std::string(command->name) +
                         "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are " +
                         "allowed in this context");
  }
  if (client.is_in_multi() && command->has(kNoMulti) && !command->has(kNotQueued)) {
    return command_error("ERR Command not allowed inside a transaction");
  }
  if (is_refused_write(client, *command)) return *client.write_refusal;
  if (client.transaction == nullptr) return {};
  if (command->has(kNoTransaction)) {
    return command_error("ERR '" + std::string(command->name) + "' is not allowed after ASH.BEGIN");
  }
  return command->has(kDataFlags) ? client.transaction->check_age() : Status();
}

void Executor::reply_error(const Client& client, const Status& status, Reply* reply) {
  const std::string text = client.error_text(status);
  if (!client.route.is_internal()) count_error(state_, text);
  reply->error(text);
}

Executor::Step Executor::step(Client& client, Venue& venue) {
  const Command* const command = client.request().command;
  const Arguments arguments = client.arguments_of(client.request());
  const std::size_t begin = client.output.size();
  if (venue.is_batch) venue.memory_divisor = memory_divisor_in_batch(client);
  Reply reply(&client.output, client.protocol, command_bytes_ / venue.memory_divisor);
  client.write_refusal = write_refusal(venue.shard);
  client.event_classes = state_.tunables.reported_events();
  // Of an earlier attempt, which may have been undone before the client was parked.
  if (client.suspension.is_over) {
    client.suspension.is_over = nullptr;
    client.suspension.wake_ns = UINT64_MAX;
  }
  gatekeeper_.refresh(client);
  Status refusal = admit(client, command, arguments);
  if (hooks_.is_active() && refusal.ok()) [[unlikely]] {
    const Result<bool> goes_on = hooks_.before(client, venue.shard);
    if (goes_on.ok() && !*goes_on) return Step::kMoved;
    refusal = goes_on.status();
  }
  if (state_.router != nullptr && refusal.ok()) {
    const Result<bool> runs_here = state_.router->route(client, venue);
    if (runs_here.ok() && !*runs_here) return Step::kMoved;
    refusal = runs_here.status();
  }
  if (!refusal.ok()) {
    if (command != nullptr) command->counters.rejected.fetch_add(1, std::memory_order_relaxed);
    client.queue_has_error = client.is_in_multi();
    if (command != nullptr && client.transaction != nullptr && is_refused_write(client, *command))
      client.transaction->is_incomplete = true;
    if (command != nullptr && command->has(kRunsQueue)) {
      client.discard();
      // A cluster's client follows a redirection only in its own form.
      if (!is_retryable(kind_of(refusal))) refusal = aborted_exec(refusal);
    }
    reply_error(client, refusal, &reply);
  } else if (client.is_in_multi() && !command->has(kNotQueued)) {
    enqueue(client, *command, arguments);
    reply.status("QUEUED");
  } else if (const Step result = execute(client, venue, *command, &reply); result != Step::kDone) {
    return result;
  }
  // A change of the rules may have missed a subscription that began meanwhile.
  if (client.subscription_count > 0) gatekeeper_.refresh(client);
  finish_request(client, begin);
  return Step::kDone;
}

Executor::Step Executor::execute(Client& client, Venue& venue, const Command& command,
                                 Reply* reply) {
  const CommandFlags flags = client.route.coordinator != nullptr ? CommandFlags{kCoordinates}
                                                                 : routing_flags(client, command);
  if (venue.shard.is_paused && may_commit(flags)) {
    park(client, [shard = client.shard] { return !shard->is_paused; });
    return Step::kMoved;
  }
  if (const std::optional<Place> place = relocation(client, flags, venue)) {
    client.destination = *place;
    return Step::kMoved;
  }
  std::optional<BatchState> before_exec;
  if (client.is_in_multi()) before_exec = client;
  if (is_for_long_commands(venue.place)) end_turn(client);
  Obstacle obstacle = Obstacle::kNone;
  const std::size_t reply_begin = reply->position();
  Status status = attempt(client, venue, flags, reply, &obstacle);
  const bool must_move = obstacle != Obstacle::kNone;
  if (must_move || !status.ok()) client.suspension.is_over = nullptr;
  if (must_move) {
    if (before_exec) static_cast<BatchState&>(client) = std::move(*before_exec);
    if (client.committing != nullptr) client.transaction = std::move(client.committing);
    move_on(client, flags, venue, obstacle);
    return Step::kMoved;
  }
  if (status.ok() && !client.wait.keys.empty()) {
    end_turn(client);
    if (venue.place == Place::kWriter) {
      if (client.observer != nullptr) hooks_.after(client, 0);
      client.drop_reads();
      client.retries = {};
      return Step::kWaits;
    }
    client.destination = Place::kWriter;
    return Step::kMoved;
  }
  if (client.suspension.is_over) {
    client.destination = Place::kParked;
    return Step::kMoved;
  }
  if (status.ok() && (flags & kCommitsAside) != 0) {
    client.written_sequence = venue.shard.engine().last_visible();
    status = confirm_with_replicas(state_, client.written_sequence);
    if (!status.ok()) reply->truncate(reply_begin);
  }
  if (status.ok() && command.has(kScript | kRunsQueue) && !client.route.is_internal()) {
    count_inner_errors(state_, client, std::string_view(client.output).substr(reply_begin));
  }
  if (!status.ok()) reply_error(client, status, reply);
  const uint64_t begun_ns = venue.now_ns;
  account(client, venue, status);
  if (client.observer != nullptr) hooks_.after(client, venue.now_ns - begun_ns);
  return Step::kDone;
}

Status Executor::attempt(Client& client, Venue& venue, CommandFlags flags, Reply* reply,
                         Obstacle* obstacle) {
  const Command& command = *client.request().command;
  const ReadBuffer::Scope buffered(&state_.threads.fetches, &client.reads,
                                   venue.place == Place::kWriter
                                       ? ReadBuffer::Waits::kCountedForWriter
                                       : ReadBuffer::Waits::kCounted);
  if (client.optimistic_run != nullptr && !client.optimistic_run->is_valid(client, venue)) {
    ++state_.counters.optimistic_conflicts;
    client.optimistic_run.reset();
  }
  OpenTransaction* const open = client.transaction.get();
  std::optional<Store> own_store;
  if (open != nullptr && command.has(kDataFlags)) own_store.emplace(*open->state, venue.shard.ids);
  if (own_store) own_store->set_rank_requests(&venue.shard.rank_requests);
  Store& store = own_store ? *own_store : venue.store;
  store.set_prefers_chunks(state_.tunables.chunks_strings != 0 && !venue.shard.sweeper_lags);
  // A request that is too large after it has moved a collection runs again without moves.
  ErasureCounts& erasures = venue.shard.erasure_counts;
  const bool may_move =
      venue.is_batch && !own_store && !client.needs_all_memory && is_repeatable(client);
  const uint64_t earlier_moves = may_move ? erasures.moves() : 0;
  store.set_erasure_counts(may_move ? &erasures : nullptr);
  // A write that the writer has taken is finished even if its client is gone.
  store.allowance() =
      Allowance(step_limit(client, flags, venue.place), command_bytes_ / venue.memory_divisor,
                venue.is_batch ? nullptr : &client.is_cancelled);
  client.wait.keys.clear();
  client.nested_errors.clear();
  client.begin_attempt();
  Call call{command, client.arguments_of(client.request()), *reply, store, client.database, client,
            // A command that ends the transaction must not refer to it.
            open != nullptr && !command.has(kNoMulti) ? open->effects : venue.effects,
            open == nullptr && command.has(kBlocking) ? &client.wait : nullptr};
  call.replacement = client.route.coordinator;
  if (client.optimistic_run != nullptr) call.replacement = &client.optimistic_run->handler();
  if (venue.place != Place::kWriter) {
    call.concurrency =
        venue.memory_divisor > 1 ? Concurrency::kSharedWorker : Concurrency::kSoleWorker;
  }

  AttemptLimits limits(client, flags, venue, store);
  const auto was_cut_short = [&limits] { return limits.must_undo(); };
  Status status = client.route.is_wrapped ? state_.router->run(call, was_cut_short)
                                          : run_atomically(call, was_cut_short);
  const bool has_moved = may_move && erasures.moves() != earlier_moves;
  venue.lacked_memory = (venue.memory_divisor > 1 || has_moved) &&
                        (kind_of(status) == ErrorKind::kTooLarge || limits.met_large_value());
  *obstacle = limits.obstacle();
  if (venue.lacked_memory && (*obstacle == Obstacle::kNone || *obstacle == Obstacle::kDisk))
    *obstacle = Obstacle::kLimit;
  if (!status.ok() && state_.router != nullptr && (flags & kRead) != 0 && !may_commit(flags))
    return retry_if_stopped(client, std::move(status));
  return status;
}

void Executor::account(const Client& client, Venue& venue, const Status& status) {
  const uint64_t begun_ns = std::exchange(venue.now_ns, steady_ns());
  const uint64_t missed_ns = client.retries.begun_ns;
  account(client, status, venue.now_ns - (missed_ns != 0 ? missed_ns : begun_ns));
  if (!status.ok() && venue.shard.note_error) venue.shard.note_error(status);
  const bool was_fetched_read = missed_ns != 0 && !venue.is_batch;
  if (venue.place == Place::kReader || venue.place == Place::kScanner || was_fetched_read) {
    state_.counters.worker_commands.fetch_add(1, std::memory_order_relaxed);
  }
}

void Executor::account(const Client& client, const Status& status, uint64_t duration_ns) {
  const Command& command = *client.request().command;
  command.counters.calls.fetch_add(1, std::memory_order_relaxed);
  command.counters.nanoseconds.fetch_add(duration_ns, std::memory_order_relaxed);
  command.counters.latencies.add(duration_ns);
  if (!status.ok()) command.counters.failed.fetch_add(1, std::memory_order_relaxed);
  const int64_t threshold_us =
      state_.tunables.slow_log_threshold_us.load(std::memory_order_relaxed);
  if (threshold_us >= 0 && std::cmp_greater_equal(duration_ns / 1000, threshold_us)) {
    state_.slow_log.add(command, client.arguments_of(client.request()), duration_ns / 1000,
                        *client.record, state_.tunables.slow_log_length);
  }
}

// A refusal is logged, so the permissions are only asked about.
bool Executor::admits(const Client& client, const Request& request) const {
  const Command* const command = request.command;
  return command != nullptr && !hooks_.is_active() &&
         command->accepts_count(request.argument_count) &&
         (!client.is_restricted ||
          gatekeeper_.permits(client, *command, client.arguments_of(request)));
}

Status Executor::check_rules(Client& client) const {
  gatekeeper_.refresh(client);
  if (!client.is_authenticated) return command_error("NOAUTH Authentication required.");
  const Request& request = client.request();
  return client.is_restricted
             ? gatekeeper_.check(client, *request.command, client.arguments_of(request))
             : Status();
}

void Executor::finish(Client& client, std::size_t count, std::string replies) {
  std::size_t begin = client.output.size();
  // The errors of several commands are all among the nested ones.
  count_inner_errors(state_, client, count == 1 ? std::string_view(replies) : "");
  begin == 0 ? client.output.swap(replies) : static_cast<void>(client.output.append(replies));
  if (client.observer != nullptr) hooks_.after(client, 0);
  for (; count > 0; --count, begin = client.output.size()) finish_request(client, begin);
}

void Executor::answer(Client& client, const Status& status) {
  const std::size_t begin = client.output.size();
  Reply reply(&client.output, client.protocol);
  const Command& command = *client.request().command;
  command.counters.calls.fetch_add(1, std::memory_order_relaxed);
  if (!status.ok()) command.counters.failed.fetch_add(1, std::memory_order_relaxed);
  if (client.observer != nullptr) hooks_.after(client, 0);
  if (command.has(kRunsQueue)) client.discard();
  if (command.has(kOwnCommit)) client.roll_back();
  status.ok() ? reply.null_array() : reply_error(client, status, &reply);
  finish_request(client, begin);
}

}  // namespace ashlar::redis
