#include "server/run/optimistic_run.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "api/database_internals.h"
#include "base/mutants.h"
#include "read/value_size_limit.h"

namespace ashlar::redis {
namespace {

// The writer compares each of these keys, and only the range of further ones.
constexpr std::size_t kValidatedKeyBytes = std::size_t{4} << 20;

// A limit, SCRIPT KILL or a read error does not.
bool depends_on_data(const Status& status) {
  const ErrorKind kind = kind_of(status);
  return kind != ErrorKind::kTooLarge && kind != ErrorKind::kAborted &&
         kind != ErrorKind::kIoError && kind != ErrorKind::kCorruption;
}

}  // namespace

void ReleaseRun::operator()(OptimisticRun* run) const {
  run->released_.set();
}

OptimisticRun::Conditions::Conditions(const Client& client)
    : shard(client.shard.get()),
      is_standby(shard->is_standby),
      promoted_ms(shard->promoted_ms),
      users_version(client.users_version),
      write_refusal(client.write_refusal),
      slots(client.route.session != nullptr ? client.route.session->usable_slots()
                                            : std::pair(0, 0)) {}

OptimisticRun::OptimisticRun(const Client& client, bool has_fence)
    : conditions_(client),
      has_fence_(has_fence),
      handler_(std::bind_front(&OptimisticRun::apply, this)),
      transaction_(client.shard->engine(),
                   {.isolation = Isolation::kSerializable, .immediate_uniqueness = true},
                   &DatabaseInternals::indexes(client.shard->database())),
      wait_{.keys = {}, .ready_key = {}, .memo = client.wait.memo},
      database_(client.database) {
  transaction_.set_validates_expiry(true);
  transaction_.expiring_reads().set_enabled(false);  // execute() chooses the deadlines that count
}

OptimisticRun::Outcome OptimisticRun::execute(Client& client, std::size_t memory_bytes,
                                              bool is_shared) {
  transaction_.limit_memory(is_shared ? memory_bytes : SIZE_MAX,
                            std::min(kValidatedKeyBytes, memory_bytes / 2));
  Store store(transaction_, client.shard->ids);
  store.set_rank_requests(&client.shard->rank_requests);
  store.set_writer_fallback();
  store.allowance() = Allowance(Allowance::kUnlimited, memory_bytes);
  // A query meets many deadlines, so it has only a transaction's rule [TXN-5].
  if (!client.request().command->has(kQuery)) store.record_deadlines(&first_deadline_ms_);
  const ValueSizeLimit value_limit(is_shared ? memory_bytes : UINT64_MAX);
  RouterSession* const routing = client.route.session.get();
  if (routing != nullptr) routing->begin_optimistic_run();
  call_handler(client, store, is_shared);
  if (routing != nullptr && routing->must_route_again()) return Outcome::kNeedsRouting;
  if (routing != nullptr) routing->end_optimistic_run();
  if (kind_of(status_) == ErrorKind::kTooLarge || value_limit.was_exceeded()) {
    if (is_shared) return Outcome::kNeedsMemory;
    if (store.wanted_staging() || transaction_.read_bytes() > memory_bytes)
      return Outcome::kNeedsWriter;
  }
  if (!wait_.keys.empty()) return Outcome::kNeedsWriter;
  if (depends_on_data(status_)) has_conflict_ = !transaction_.validate_flushed().ok();
  return Outcome::kFinished;
}

void OptimisticRun::call_handler(Client& client, Store& store, bool is_shared) {
  const Command& command = *client.request().command;
  BatchState before = client;
  const Lookups earlier_lookups = std::exchange(client.lookups, {});
  client.watches.clear();  // only the writer may look at them
  client.nested_errors.clear();
  client.monitor_lines.clear();
  client.begin_attempt();
  Reply reply(&reply_, client.protocol, store.allowance().memory_limit());
  Call call{command,  client.arguments_of(client.request()),    reply, store, database_, client,
            effects_, command.has(kBlocking) ? &wait_ : nullptr};
  call.concurrency = is_shared ? Concurrency::kSharedWorker : Concurrency::kSoleWorker;
  status_ = run_atomically(call);
  static_cast<BatchState&>(client) = std::move(before);
  lookups_ = std::exchange(client.lookups, earlier_lookups);
  nested_errors_.swap(client.nested_errors);
  monitor_lines_.swap(client.monitor_lines);
}

bool OptimisticRun::is_valid(const Client& client, Venue& venue) {
  const uint64_t now_ms = venue.store.now_ms();
  const auto is_violated = [now_ms](const Watch& watch) { return watch.is_violated(now_ms); };
  if (conditions_ != Conditions(client)) return false;
  if (client.is_in_multi() && std::ranges::any_of(client.watches, is_violated)) return false;
  if (!depends_on_data(status_)) return true;
  if (ASHLAR_MUTANT("optimistic-run-not-validated")) return true;
  return !has_conflict_ && now_ms < first_deadline_ms_ &&
         transaction_.validate_after(&venue.transaction).ok();
}

Status OptimisticRun::apply(Call& call) {
  Client& client = client_of(call);
  if (call.command.has(kRunsQueue)) client.discard();
  client.monitor_lines.swap(monitor_lines_);
  ASHLAR_TRY(status_);
  transaction_.append_to(&call.store.transaction());
  call.reply.raw(reply_);
  call.effects.append(effects_);
  call.database = database_;
  client.lookups.add(lookups_);
  client.nested_errors.swap(nested_errors_);
  return {};
}

}  // namespace ashlar::redis
