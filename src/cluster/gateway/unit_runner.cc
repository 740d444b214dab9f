#include "cluster/gateway/unit_runner.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "cluster/commit/branch_reads.h"
#include "cluster/front/command_families.h"
#include "cluster/gateway/gateway_commands.h"
#include "cluster/gateway/tracked_writes.h"
#include "cluster/span/deferred_access.h"
#include "cluster/span/span_transaction.h"
#include "cluster/span/unique_values.h"
#include "commands/script/script_cache.h"
#include "env/read_ahead.h"
#include "query/listed_keys.h"
#include "server/run/writer.h"

namespace ashlar::cluster {
namespace {

using redis::Client;
using redis::Command;

constexpr std::size_t kBytesPerWatchedKey = 64;
constexpr std::size_t kKeysReadAhead = 256;

std::string stored_key_of(int database, std::string_view name) {
  std::string buffer;
  return std::string(redis::stored_key({database, name}, &buffer));
}

void add_keys(const Client& client, const Command& command, redis::Arguments arguments,
              std::vector<std::string>* keys) {
  if (command.has(redis::kBlindWrite)) return;
  for (const std::size_t position : command.key_positions(arguments)) {
    if (arguments[position].size() <= kMaximumKeyBytes)
      keys->push_back(stored_key_of(client.database, arguments[position]));
  }
}

// For a read-only transaction, such as an export, which may read any number of keys. If the next
// command needs a shard, the keys of the pipeline are fetched with it, without strings' values.
Status read_ahead(const Client& client, const std::vector<std::string>& own, SpanBackend& backend) {
  if (own.size() != 1 || backend.access().find_fetched(own[0]) != nullptr) return {};
  backend.limit_remembered();
  std::vector<std::string> keys;
  for (const redis::Request& request : std::span(client.requests).subspan(client.next_request)) {
    const redis::Arguments arguments = client.arguments_of(request);
    if (request.command == nullptr || !request.command->has_single_key ||
        !request.command->accepts_count(arguments.size()) || keys.size() == kKeysReadAhead)
      break;
    add_keys(client, *request.command, arguments, &keys);
  }
  return keys.size() > 1 ? backend.prefetch(keys, false) : Status();
}

// Whether a trial run may find keys that the unit does not name, and would have no lasting effect.
bool gains_from_guessing(const UnitRunner::Member& member) {
  bool is_opaque = member.unit.kind != Unit::Kind::kCommand;
  bool has_lasting_effect = false;
  member.unit.for_each_command(
      member.client, [&](const Command& command, redis::Arguments arguments) {
        if (command.has(redis::kScript) || has_hidden_keys(command, arguments)) is_opaque = true;
        if (command.has(redis::kNoScript | redis::kAdmin) && !command.has(redis::kScript))
          has_lasting_effect = true;
      });
  return is_opaque && !has_lasting_effect;
}

GatewayTransaction& transaction_of(const Client& client) {
  return static_cast<GatewayTransaction&>(*client.transaction->span);
}

// As in the writer, a command that has waited runs again only for a key of its type.
Result<bool> finds_ready_key(Client& client, SpanBackend& backend) {
  redis::Wait& wait = client.wait;
  if (!wait.keys.empty() && client.has_hung_up) return false;
  if (wait.keys.empty() || wait.ends_with_key) return true;
  for (const std::string_view name : wait.keys) {
    std::string head;
    uint64_t expiry = 0;
    const Status found =
        backend.get_entry(stored_key_of(client.database, name), false, &head, &expiry);
    if (!found.is(StatusCode::kNotFound)) ASHLAR_TRY(found);
    if (!found.ok() || !head.starts_with(static_cast<char>(wait.type))) continue;
    if (wait.type != redis::KeyType::kStream) wait.ready_key = name;
    return true;
  }
  return false;
}

}  // namespace

UnitRunner::UnitRunner(const ClusterView* view, Lanes* lanes, std::function<bool()> is_stopping)
    : view_(*view),
      server_(view->context.server),
      coordinator_(view->context.coordinator),
      lanes_(*lanes),
      is_stopping_(std::move(is_stopping)),
      command_bytes_(view->context.parts.executor.command_bytes()) {}

Patience UnitRunner::patience_for(const Client& client) const {
  return Patience(
      &coordinator_, [this, &client] { return is_stopping_() || client.is_cancelled; },
      route_of(client).found.deadline_ns);
}

UnitRunner::Ending UnitRunner::run(Client& client, const Unit& unit, WriteId* id,
                                   Deferral* deferral) {
  using enum RequestPlan::Way;
  const RequestPlan plan = unit.kind == Unit::Kind::kRun && client.transaction == nullptr
                               ? RequestPlan{kTransaction}
                               : route_of(client).plan;
  redis::Effects effects;
  const Frame frame{
      .client = client, .effects = effects, .handler = plan.handler, .deferral = deferral};
  Ending ending;
  if (plan.way == kWatch) {
    ending.status = watch(client, &ending.work);
  } else if (plan.way == kInTransaction) {
    ending.status = run_in_transaction(client, unit, &ending.work);
  } else if (plan.way == kWithoutKeys) {
    ending.status = call(frame, &ending.work);
    client.committing.reset();
  } else if (plan.way == kAtCut) {
    ending.status = read_all_shards(frame, &ending.work);
  } else {
    ending.status = run_transaction(frame, unit, id, &ending.work);
  }
  if (!ending.status.ok()) return ending;
  if (ending.work.span != nullptr)
    ending.sleep = Sleep::begin(&ending.work, client.wait.ends_with_key);
  if (std::ranges::count(effects.messages, 0U, &redis::Message::event_class) > 0)
    route_of(client).publisher = view_.self();
  view_.context.parts.pubsub.deliver(&effects);
  return ending;
}

Status UnitRunner::run_transaction(Frame frame, const Unit& unit, WriteId* id,
                                   SpanWork* work) const {
  frame.memory_divisor = kUnitMemoryDivisor;
  bool lacks_memory = false;
  Result<SpanWork> result = run_locked(frame, unit, id, &lacks_memory);
  if (lacks_memory && redis::kind_of(result.status()) == redis::ErrorKind::kTooLarge) {
    frame.memory_divisor = 1;
    result = run_locked(frame, unit, id, &lacks_memory);
  }
  // The command has succeeded, so it could not advise on its commit.
  if (!lacks_memory && redis::kind_of(result.status()) == redis::ErrorKind::kTooLarge &&
      unit.kind == Unit::Kind::kCommand && (unit.flags & redis::kQuery) != 0 && unit.writes())
    return advise_batches("{}", Status::too_large(redis::error_of(result.status()).message));
  ASHLAR_TRY_ASSIGN(*work, std::move(result));
  frame.client.database = work->database;
  return {};
}

Status UnitRunner::call(const Frame& frame, SpanWork* work) const {
  Client& client = frame.client;
  const Command& command = frame.command != nullptr ? *frame.command : *client.request().command;
  const std::size_t bytes = command_bytes_ / frame.memory_divisor;
  redis::Venue venue(*server_.shard, redis::Place::kCoordinator, false);
  venue.transaction.rollback();  // its snapshot would keep the Raft log from shrinking
  redis::Store store(venue.store, frame.backend);
  store.allowance() = redis::Allowance(redis::Allowance::kUnlimited, bytes, &client.is_cancelled);
  work->reply.clear();
  redis::Reply reply(&work->reply, client.protocol, bytes);
  route_of(client).running = {.slot = route_of(client).found.only_slot.value_or(-1),
                              .last_slot = kSlotCount - 1,
                              .spans_shards = true,
                              .backend = frame.backend};
  client.wait.keys.clear();
  client.nested_errors.clear();
  client.monitor_lines.clear();
  client.begin_attempt();
  const bool may_wait = client.transaction == nullptr && command.has(redis::kBlocking);
  redis::Call running{
      command,       client.arguments_of(client.request()), reply, store, client.database, client,
      frame.effects, may_wait ? &client.wait : nullptr};
  running.concurrency = frame.memory_divisor > 1 ? redis::Concurrency::kSharedWorker
                                                 : redis::Concurrency::kSoleWorker;
  running.replacement = frame.handler;
  const RemoteReads remote;
  Status checked;
  const Status status = redis::run_atomically(running, [&] {
    if (frame.backend != nullptr) checked = frame.backend->access().failure();
    if (checked.ok() && frame.check) checked = frame.check();
    return !checked.ok();
  });
  route_of(client).running = {};
  work->database = client.database;
  if (frame.backend != nullptr) ASHLAR_TRY(frame.backend->access().failure());
  ASHLAR_TRY(checked);
  // A backend only buffers writes.
  const bool has_no_effect = frame.backend != nullptr || is_fan_out_read(command);
  return has_no_effect ? redis::retry_if_stopped(client, status) : status;
}

Status UnitRunner::watch(Client& client, SpanWork* work) const {
  const redis::Arguments names = client.arguments_of(client.request()).subspan(1);
  Patience patience = patience_for(client);
  for (Outcome outcome = Outcome::kLost;;) {
    const auto topology = coordinator_.topology();
    ByShard<std::pair<Target, Request>> by_shard;
    for (const std::string_view name : topology->is_complete() ? names : redis::Arguments()) {
      const ShardView& shard = *topology->of_slot(slot_of(name));
      auto& [target, request] = by_shard[shard.shape.slots.first];
      target = Target::leader_of(shard);
      request.verb = Verb::kWatch;
      request.may_wait = true;
      request.timeout_ns = patience.time_left_ns();
      request.limit = route_of(client).lost_watches;
      request.locks.add_key(name);
      request.keys.push_back(stored_key_of(client.database, name));
    }
    std::vector<std::pair<Target, Request>> calls;
    for (const auto& [shard, each] : by_shard) calls.push_back(each);
    const Responses responses = ask_shards(coordinator_, std::move(calls));
    if (responses.ok() && !by_shard.empty()) {
      for (auto& [shard, each] : by_shard) {
        auto watched = std::make_shared<RemoteWatch>();
        watched->lease = std::make_unique<Coordinator::Lease>(
            &coordinator_, each.first, responses.of_shard.at(shard).token, false);
        watched->locks = std::move(each.second.locks);
        client.watches.push_back({std::move(watched), {}});
      }
      for (const std::string_view name : names)
        client.queued_bytes += kBytesPerWatchedKey + name.size();
      redis::Reply(&work->reply, client.protocol).ok();
      return {};
    }
    if (!responses.ok()) outcome = responses.worst.outcome;
    if (outcome == Outcome::kFailed)
      return redis::error_status(redis::read_error(responses.worst.error));
    if (!patience.try_again(outcome)) return Patience::failure(outcome);
  }
}

Status UnitRunner::read_all_shards(const Frame& frame, SpanWork* work) const {
  Client& client = frame.client;
  const Command& command = *client.request().command;
  for (Patience patience = patience_for(client);;) {
    std::shared_ptr<const Cut> cut;
    // SCAN and RANDOMKEY promise no snapshot.
    if (!command.has(redis::kNondeterministic)) {
      ASHLAR_TRY_ASSIGN(cut, view_.cuts.take_for_reading(patience_for(client)));
    }
    const AtCut at_cut(client, cut.get());
    Status status = call(frame, work);
    const redis::ErrorKind kind = redis::kind_of(status);
    const bool may_pass =
        redis::is_retryable(kind) || kind == redis::ErrorKind::kTransactionAborted;
    if (!may_pass || !patience.try_again(Outcome::kLost)) return status;
  }
}

// A run is executed as the queue of an EXEC.
const Command* UnitRunner::queue_for_exec(Client& client, const Unit& unit) const {
  client.queue = std::make_shared<std::vector<redis::QueuedCommand>>();
  client.queued_count = unit.requests;
  unit.for_each_command(client, [&](const Command& command, redis::Arguments arguments) {
    client.queue->push_back({&command, {arguments.begin(), arguments.end()}});
  });
  return server_.commands->find("exec");
}

Status UnitRunner::run_in_transaction(Client& client, const Unit& unit, SpanWork* work) const {
  const Command& command = *client.request().command;
  const redis::Arguments arguments = client.arguments_of(client.request());
  ASHLAR_TRY(client.transaction->check_age());
  GatewayTransaction& transaction = transaction_of(client);
  SpanBackend& backend = transaction.backend();
  Frame frame{.client = client, .effects = client.transaction->effects, .backend = &backend};
  if (command.has(redis::kWholeShard | redis::kFiltersSlots)) {
    if (command.in_cluster->gateway && !client.transaction->has_feed)
      return redis::command_error("ERR '" + std::string(command.name) +
                                  "' is not allowed after NOFEED or DEFERRED");
    const AtCut at_cut(client, command.in_cluster->gateway ? &transaction.cut() : nullptr);
    frame.handler = route_of(client).plan.handler;
    return frame.handler != nullptr ? call(frame, work) : refuse_on_gateway(command);
  }
  backend.fetcher().forget_announced();
  std::vector<std::string> keys;
  add_keys(client, command, arguments, &keys);
  if (client.transaction->is_read_only) ASHLAR_TRY(read_ahead(client, keys, backend));
  if (keys.size() > 1) ASHLAR_TRY(backend.prefetch(keys));
  frame.check = [&, writes = backend.write_count()] {
    // The run is undone and repeated one command at a time, so that IFOK knows which has failed.
    if (unit.kind == Unit::Kind::kRun && !client.nested_errors.empty())
      return Status::invalid_argument("a command of the run has failed");
    return transaction.check_writes(writes);
  };
  if (unit.kind == Unit::Kind::kRun) frame.command = queue_for_exec(client, unit);
  Status status = call(frame, work);
  if (unit.kind == Unit::Kind::kRun) client.discard();
  if (backend.access().fetched.recent_bytes() > command_bytes_ / 4) backend.access().fetched.trim();
  return status;
}

SpanJob UnitRunner::job_for(const Client& client, const Unit& unit) {
  SpanJob job{.locks = unit.locks(client),
              .anchor = unit.anchor,
              .is_pipeline = unit.kind == Unit::Kind::kRun,
              .locks_whole_slots = (unit.flags & redis::kScript) != 0};
  unit.for_each_command(client, [&](const Command& command, redis::Arguments arguments) {
    add_keys(client, command, arguments, &job.keys);
  });
  return job;
}

Result<SpanWork> UnitRunner::run_locked(const Frame& frame, const Unit& unit, WriteId* id,
                                        bool* lacks_memory) const {
  Client& client = frame.client;
  const redis::BatchState before = client;
  const redis::Lookups lookups = client.lookups;
  const redis::Wait waited = client.wait;
  SpanJob job = job_for(client, unit);
  job.deferral = frame.deferral;
  const Member members[] = {{client, unit}};
  job.add_checks = [&](const LockedAccess& access, ByShard<Request>* requests) {
    if (unit.kind != Unit::Kind::kExec || !client.route.is_gateway()) return;
    for (const redis::Watch& each : before.watches) {
      const auto& watched = static_cast<const RemoteWatch&>(*each.key);
      (*requests)[access.shard_of(watched.locks.ids[0])].tokens.push_back(watched.lease->token);
    }
  };
  job.body = [&](LockedAccess& access, SpanWork* work) {
    const auto run_once = [&] {
      client.wait = waited;
      client.lookups = lookups;
      frame.effects = {};
      Status ran = run_body(frame, unit, access, work);
      static_cast<redis::BatchState&>(client) = before;
      return ran;
    };
    Status status = run_until_exact(members, frame.memory_divisor, access, work, run_once);
    // A new unique value lifts the rules of the client port, as it does in the shard's writer.
    std::optional<int>& only_slot = route_of(client).found.only_slot;
    if (status.ok() && only_slot && takes_unique_value(access, *work->backend)) {
      only_slot.reset();
      status = run_until_exact(members, frame.memory_divisor, access, work, run_once);
    }
    *lacks_memory = access.failure().ok() && redis::kind_of(status) == redis::ErrorKind::kTooLarge;
    return status;
  };
  job.observer = observe_tracked_writes(view_, *client.record);
  if (frame.memory_divisor == 1) {
    job.take_turn = [this] {
      const RequestPool::Pause pause;
      return std::unique_lock(large_unit_mutex_,
                              std::chrono::system_clock::now() + std::chrono::seconds(1));
    };
  }
  Result<SpanWork> work = run_span_job(&job, id, patience_for(client));
  if (!work.ok()) client.wait = waited;
  return work;
}

// See RowFetcher. Guessing begins later each time that it has gained little.
Status UnitRunner::run_until_exact(std::span<const Member> members, std::size_t memory_divisor,
                                   LockedAccess& access, SpanWork* work,
                                   const std::function<Status()>& run_once) const {
  constexpr int kMaximumGuessingRuns = 24;
  int runs_left = std::ranges::any_of(members, gains_from_guessing) ? kMaximumGuessingRuns : 0;
  for (std::size_t exact_misses = 8;; --runs_left) {
    *work = {{},
             0,
             std::make_shared<SpanBackend>(&access, members.front().unit.anchor,
                                           command_bytes_ / memory_divisor)};
    RowFetcher& fetcher = work->backend->fetcher();
    std::vector<std::pair<redis::OncePerRequest*, uint64_t>> muted;
    const auto mute = [&] {
      for (const Member& member : members) {
        for (redis::OncePerRequest* once : {&member.client.log_lines, &member.client.nested_calls})
          muted.emplace_back(once, once->mute());
      }
    };
    if (runs_left > 0) fetcher.guess_after(exact_misses, mute);
    Status status = run_once();
    if (fetcher.guesses() == 0) return status;
    for (const auto& [once, done] : muted) once->done = done;
    // Any other error, even a timeout, may be due to a wrong guess.
    if (status.subject() == redis::script_commands::kScriptKill) return status;
    ASHLAR_TRY_ASSIGN(const bool has_all, fetcher.fetch_announced());
    const bool fits =
        has_all && access.fetched.recent_bytes() <= command_bytes_ / memory_divisor / 4;
    if (!fits && memory_divisor > 1) return Status::too_large("the request needs more memory");
    if (!fits) runs_left = 0;
    if (fetcher.guesses() < exact_misses) exact_misses *= 4;
  }
}

// Those of the client port are in the table of this node's writer.
bool UnitRunner::has_intact_watches(const Client& client, const LockedAccess& access) const {
  if (client.route.is_gateway() || client.watches.empty()) return access.change().ok();
  const ShardView& shard = *access.topology().of_slot(client.slot);
  const std::shared_ptr<Replica> replica = view_.find(shard.group);
  if (shard.leader != view_.self() || replica == nullptr) return false;
  bool are_intact = false;
  replica->shard->writer->run_exclusively([&] {
    are_intact = std::ranges::none_of(client.watches, [&](const redis::Watch& each) {
      return each.is_violated(access.now_ms());
    });
  });
  return are_intact;
}

Status UnitRunner::run_body(Frame frame, const Unit& unit, LockedAccess& access,
                            SpanWork* work) const {
  Client& client = frame.client;
  work->database = client.database;
  if (unit.kind == Unit::Kind::kExec && !has_intact_watches(client, access)) {
    ++coordinator_.counters.conflicts;
    redis::Reply(&work->reply, client.protocol).null_array();
    return {};
  }
  client.watches.clear();
  if (unit.kind == Unit::Kind::kRun) frame.command = queue_for_exec(client, unit);
  const Command& first = *client.request().command;
  if (first.has(redis::kWholeShard | redis::kFiltersSlots)) return refuse_on_gateway(first);
  frame.backend = work->backend.get();
  ASHLAR_TRY_ASSIGN(const bool is_ready, finds_ready_key(client, *frame.backend));
  if (is_ready) ASHLAR_TRY(call(frame, work));
  client.wait.ready_key.reset();
  for (const std::string_view name : client.wait.keys)
    work->awaited.push_back(stored_key_of(client.database, name));
  return {};
}

// Snapshot isolation checks no reads, so it would not notice that it builds on an overlay.
Result<std::unique_ptr<CutAccess>> UnitRunner::open_access(
    const Client& client, const redis::OpenTransaction& options) const {
  const bool needs_barrier =
      options.has_feed || (!options.is_serializable && !options.is_read_only);
  const auto topology = coordinator_.topology();
  if (options.is_deferred && !needs_barrier && !options.has_immediate_uniqueness &&
      topology->is_complete()) {
    return std::unique_ptr<CutAccess>(std::make_unique<DeferredAccess>(
        DeferredAccess::Parts{coordinator_, view_.cuts, is_stopping_, view_.context.clock.now_ms(),
                              options.is_read_only},
        topology));
  }
  const auto take = needs_barrier          ? &Cuts::take_drained
                    : options.is_read_only ? &Cuts::take_for_reading
                                           : &Cuts::take_for_writing;
  ASHLAR_TRY_ASSIGN(auto cut, (view_.cuts.*take)(patience_for(client)));
  return std::make_unique<CutAccess>(std::move(cut), &coordinator_,
                                     options.is_serializable && !options.is_read_only);
}

Result<std::unique_ptr<redis::SpanTransaction>> UnitRunner::begin(
    const Client& client, const redis::OpenTransaction& options) {
  ASHLAR_TRY_ASSIGN(std::unique_ptr<CutAccess> access, open_access(client, options));
  const redis::Tunables& tunables = server_.tunables;
  GatewayTransaction::Parts parts{
      coordinator_,
      lanes_,
      is_stopping_,
      command_bytes_,
      options.is_read_only ? tunables.snapshot_age_ms : tunables.transaction_age_ms,
      [this, writer = client.record] { return observe_tracked_writes(view_, *writer); }};
  return std::unique_ptr<redis::SpanTransaction>(
      std::make_unique<GatewayTransaction>(std::move(parts), options, std::move(access)));
}

}  // namespace ashlar::cluster
