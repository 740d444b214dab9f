#include "ashlar/database.h"

#include <utility>

#include "api/back_off.h"
#include "api/database_internals.h"
#include "api/database_parts.h"
#include "api/lock_wait.h"
#include "api/plain_batch.h"
#include "api/read_modify_write.h"
#include "api/thread_transactions.h"
#include "api/write_path.h"
#include "ashlar/path.h"
#include "base/best_effort.h"
#include "base/epoch.h"
#include "base/head_mark.h"
#include "base/key_prefix.h"
#include "base/key_space.h"
#include "base/limits.h"
#include "base/recycled.h"
#include "base/try.h"
#include "db/begun_commit.h"
#include "db/engine.h"
#include "env/posix/posix_env.h"
#include "index/index_catalogue.h"
#include "index/indexed_write.h"
#include "txn/nesting.h"
#include "txn/range_check.h"
#include "txn/range_cursor.h"
#include "txn/range_handle.h"
#include "txn/transaction_state.h"
#include "txn/usage.h"

namespace ashlar {
namespace {

using rpc::Method;

// Every how many gets of a thread one is timed.
constexpr unsigned kLatencySampling = 64;

bool sample_this_get() {
  thread_local unsigned calls = 0;
  return calls++ % kLatencySampling == 0;
}

CursorBoundsView bounds_of(std::string_view from, std::string_view to,
                           const RangeOptions& options) {
  return {.from = from,
          .to = to,
          .reverse = options.reverse,
          .limit = options.limit,
          .user_keys = true,
          .skips_jobs = true};
}

CursorBoundsView keys_of(std::string_view from, std::string_view to, const RangeOptions& options) {
  CursorBoundsView bounds = bounds_of(from, to, options);
  bounds.keys_only = true;
  return bounds;
}

Status check_folders_to_create(std::string_view path, const Options& options) {
  ASHLAR_TRY(check_folder_path(path, options.env));
  return options.read_only ? Status() : check_folder_path(options.log_archive, options.env);
}

Result<std::unique_ptr<Engine>> open_engine(const std::string& path, const Options& options,
                                            const EngineHosting& hosting) {
  if (options.lock_wait.count() < 0) return Status::invalid_argument("lock_wait is negative");
  if (options.lock_wait.count() == 0)
    return Engine::open(path, options, Engine::Role::kLeader, hosting);
  LockWait wait(path, options);
  while (true) {
    auto opened = Engine::open(path, options, Engine::Role::kLeader, hosting);
    if (!wait.should_retry(opened.status())) return opened;
  }
}

// Calls `open` for a range, which a program gets with a lease, and the library without.
template <typename Open>
auto open_checked(const Database& database, const Open& open) {
  const InnerCalls inner;
  auto range = open();
  if (inner.is_outermost())
    range_internal::Access::attach(&range, DatabaseInternals::lease(database));
  return range;
}

// Runs a check of txn/range_check.h.
Status check_keys(const Database& database, const Snapshot* snapshot, auto check,
                  auto... arguments) {
  const auto open = [&](auto from, auto to) {
    return database.range(from, to, {.limit = 1, .snapshot = snapshot});
  };
  return check_outermost(open, check, arguments...);
}

Status check_prefix(const Database& database, std::string_view prefix, const Snapshot* snapshot) {
  return has_wildcard(prefix) ? check_keys(database, snapshot, check_pattern, prefix) : Status();
}

template <typename Range>
[[gnu::cold]] Range refused(const Database& database, Status refusal) {
  return open_checked(database, [&] { return Range(std::move(refusal)); });
}

Status refuse_ttl(const WriteOptions& options) {
  return options.ttl.count() == 0 ? Status() : Status::invalid_argument("this call takes no ttl");
}

// Has the calls of a transaction checked, unless the library needs it for a call of its own.
template <typename Begin>
auto begin_checked(const Database& database, const Begin& begin) {
  const InnerCalls inner;
  auto begun = begin();
  const Transaction* transaction = nullptr;
  if constexpr (std::is_same_v<decltype(begun), Transaction>) {
    transaction = &begun;
  } else if (begun.ok()) {
    transaction = &*begun;
  }
  if (transaction == nullptr || !inner.is_outermost()) return begun;
  rpc::usage_of(*transaction).sink =
      std::static_pointer_cast<UsageSink>(DatabaseInternals::lease(database));
  return begun;
}

// The body's error or rollback may follow from a queued write that has failed, which makes it a
// conflict.
Status run_body(Transaction& transaction, const std::function<Status(Transaction&)>& body) {
  Status done;
  try {
    done = body(transaction);
  } catch (const std::exception&) {
    if (Status sent = transaction.confirm_writes(); sent.is(StatusCode::kConflict)) return sent;
    throw;
  }
  if ((done.ok() && transaction.is_open()) || done.is(StatusCode::kConflict)) return done;
  Status sent = transaction.confirm_writes();
  return sent.is(StatusCode::kConflict) ? sent : done;
}

}  // namespace

Database::Database(std::unique_ptr<Parts> parts)
    : parts_(parts.release(),
             [](Parts* own) {
               // What ends here would end in the parent process.
               if (own->engine == nullptr || !own->engine->is_inherited()) delete own;
             }),
      engine_(parts_->engine.get()) {
  struct alignas(64) Lease {
    std::shared_ptr<Parts> parts;
  };
  UsageSink* const sink = parts_->usage.get();
  for (unsigned shard = 0; shard < ShardedCounter::kShards; ++shard)
    leases_.emplace_back(std::make_shared<Lease>(Lease{parts_}), sink);
}

Database::~Database() {
  best_effort([this] { static_cast<void>(leave_to_leases()); });
}

std::optional<Status> Database::leave_to_leases() {
  if (leases_.empty()) return std::nullopt;
  leases_.clear();
  // Unlike use_count() alone, lock() synchronizes with the thread that released the last lease.
  if (std::weak_ptr(parts_).lock().use_count() == 2) return std::nullopt;
  const bool holds_folder =
      engine_ != nullptr
          ? !engine_->is_inherited() && !engine_->read_only() && !engine_->hosting().memory_env
          : static_cast<bool>(parts_->delegate->direct_writer());
  if (!holds_folder) return Status();
  log_loss(parts_->logger,
           "a Database was closed before a range, feed, pinned value or open transaction; its "
           "folder stays locked until they are gone");
  return sync();
}

Status Database::close(std::unique_ptr<Database> database) {
  if (database == nullptr) return {};
  if (std::optional<Status> synced = database->leave_to_leases()) return *std::move(synced);
  if (database->engine_ == nullptr) return database->parts_->delegate->close();
  if (database->engine_->is_inherited()) return {};
  // Transactions and index builds end before the engine does.
  const std::unique_ptr<Engine> engine = std::move(database->parts_->engine);
  database.reset();
  return engine->shut_down();
}

Result<std::unique_ptr<Database>> Database::open(Text path, const Options& options) {
  auto opened = DatabaseInternals::open(path, options, false);
  const Status& status = opened.status();
  if (!is_locked_out(status)) return opened;
  return Status(
      status.code(), status.subcode(),
      std::string(status.message()) +
          "; use connect instead of open to share the folder, or lock_wait to wait for it");
}

Result<std::unique_ptr<Database>> DatabaseInternals::open(std::string_view path,
                                                          const Options& options, bool is_shared) {
  ASHLAR_TRY(check_folders_to_create(path, options));
  ASHLAR_TRY_ASSIGN(auto engine, open_engine(std::string(path), options, {.is_shared = is_shared}));
  auto parts = std::make_unique<Database::Parts>(std::move(engine), options);
  ASHLAR_TRY_ASSIGN(parts->indexes, IndexCatalogue::open(*parts->engine, options.logger));
  return std::unique_ptr<Database>(new Database(std::move(parts)));
}

Transaction* Database::bound_transaction() const {
  return parts_->bound.mine();
}

Transaction* Database::bound_for_write(const WriteOptions& options) {
  return parts_->bound.mine_for_write(options.durability);
}

Transaction* Database::reading_transaction(const Snapshot* snapshot) const {
  return snapshot == nullptr ? bound_transaction() : nullptr;
}

const std::string& Database::path() const {
  return engine_ != nullptr ? engine_->path() : parts_->delegate->path();
}

// --- One key ---------------------------------------------------------------------------------

Status Database::set(Text key, Text value, const WriteOptions& options) {
  if (engine_ == nullptr) [[unlikely]] {
    if (const auto local = parts_->delegate->direct_writer())
      return local->set(key, value, options);
    return parts_->delegate->perform(
        {.method = Method::kSet, .key = key, .value = value, .write = options});
  }
  if (auto* tx = bound_for_write(options)) return tx->set(key, value, options.ttl);
  ASHLAR_TRY(check_key(key));
  const StoredKey stored(key);
  return parts_->write_path().run_with_entries(
      [&](const IndexSet& set) { return set.covers(stored); },
      [&](uint64_t rules) { return engine_->set(stored, value, options, rules); },
      [&](const IndexSet& set) -> Status {
        ASHLAR_TRY(check_value(value));
        ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms, engine_->expiry_of(options.ttl));
        const StoredValue after{value, expires_at_ms};
        Status written = write_indexed(*engine_, set, stored, &after, options.durability);
        if (!written.is(StatusCode::kConflict)) return written;
        return parts_->write_path().run_on_key(
            key, options, "set", [&](Transaction& tx) { return tx.set(key, value, options.ttl); });
      });
}

Status Database::get(Text key, std::string* value, const ReadOptions& options) const {
  if (engine_ == nullptr) [[unlikely]] {
    if (const auto local = parts_->delegate->direct_reader(options.snapshot)) {
      return local->get(key, value);
    }
    return parts_->delegate->ask({.method = Method::kGet, .key = key, .snapshot = options.snapshot},
                                 value);
  }
  if (auto* tx = reading_transaction(options.snapshot)) {
    return tx->get(key, value);
  }
  if (engine_->is_foreign(options.snapshot)) return engine_->refuse_snapshot();
  const bool timed = sample_this_get();
  const uint64_t start = timed ? engine_->env().monotonic_ns() : 0;
  ASHLAR_TRY(check_key(key));
  engine_->gets().add(1);
  {
    const EpochGuard guard;
    FoundEntry found;
    ASHLAR_TRY(engine_->find(StoredKey(key), options.snapshot, &found));
    value->assign(found.value);
  }
  if (timed) engine_->get_latency().add(engine_->env().monotonic_ns() - start);
  return {};
}

Result<std::string> Database::get(Text key, const ReadOptions& options) const {
  std::string value;
  ASHLAR_TRY(get(key, &value, options));
  return value;
}

Result<PinnedValue> Database::get_pinned(Text key, const ReadOptions& options) const {
  if (engine_ == nullptr) [[unlikely]] {
    if (auto local = parts_->delegate->direct_reader(options.snapshot)) {
      Result<PinnedValue> value = local->get_pinned(key);
      if (!value.ok() || value->size() < kLargeValueBytes) return value;  // a copy
      struct Pin {
        std::shared_ptr<void> lease;
        rpc::DirectGate::Use use;
        PinnedValue value;
      };
      const auto pin = std::make_shared<Pin>(
          Pin{DatabaseInternals::lease(*this), std::move(local), *std::move(value)});
      return PinnedValue(pin->value.view(), pin);
    }
  }
  if (engine_ == nullptr || reading_transaction(options.snapshot) != nullptr) {
    auto value = std::make_shared<std::string>();
    ASHLAR_TRY(get(key, value.get(), options));
    const std::string_view bytes = *value;
    return PinnedValue(bytes, std::move(value));
  }
  if (engine_->is_foreign(options.snapshot)) return engine_->refuse_snapshot();
  ASHLAR_TRY(check_key(key));
  engine_->gets().add(1);
  return engine_->find_pinned(StoredKey(key), options.snapshot, leases_.data());
}

Status Database::del(Text key, const WriteOptions& options) {
  ASHLAR_TRY(refuse_ttl(options));
  if (ends_with_wildcard(key)) [[unlikely]]
    ASHLAR_TRY(check_keys(*this, nullptr, check_deleted_pattern, std::string_view(key)));
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->perform({.method = Method::kDelete, .key = key, .write = options});
  }
  if (auto* tx = bound_for_write(options)) return tx->del(key);
  ASHLAR_TRY(check_key(key));
  const StoredKey stored(key);
  return parts_->write_path().run_with_entries(
      [&](const IndexSet& set) { return set.covers(stored); },
      [&](uint64_t rules) {
        ThreadCommit reused;
        Commit& commit = *reused;
        commit.set_rules(rules);
        commit.del(stored);
        return engine_->write(&commit, options.durability);
      },
      [&](const IndexSet& set) {
        return write_indexed(*engine_, set, stored, nullptr, options.durability);
      });
}

Result<bool> Database::exists(Text key, const ReadOptions& options) const {
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->ask<bool>(
        {.method = Method::kExists, .key = key, .snapshot = options.snapshot});
  }
  if (auto* tx = reading_transaction(options.snapshot)) {
    return tx->exists(key);
  }
  if (engine_->is_foreign(options.snapshot)) return engine_->refuse_snapshot();
  ASHLAR_TRY(check_key(key));
  const EpochGuard guard;
  FoundEntry found;
  found.wants_value = false;
  const Status status = engine_->find(StoredKey(key), options.snapshot, &found);
  if (status.is(StatusCode::kNotFound)) return false;
  ASHLAR_TRY(status);
  return true;
}

// --- Many keys -------------------------------------------------------------------------------

Status Database::get_many(const Keys& given, std::vector<std::optional<std::string>>* values,
                          const ReadOptions& options) const {
  const std::vector<std::string_view>& keys = given.views();
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->ask(
        {.method = Method::kGetMany, .keys = &keys, .snapshot = options.snapshot}, values);
  }
  if (auto* tx = reading_transaction(options.snapshot)) return tx->get_many(keys, values);
  if (engine_->is_foreign(options.snapshot)) return engine_->refuse_snapshot();
  for (std::string_view key : keys) ASHLAR_TRY(check_key(key));
  engine_->gets().add(keys.size());
  values->resize(keys.size());
  return engine_->find_many(StoredKeys(keys).views(), options.snapshot, put_into(values));
}

Result<std::vector<std::optional<std::string>>> Database::get_many(
    const Keys& keys, const ReadOptions& options) const {
  std::vector<std::optional<std::string>> values;
  ASHLAR_TRY(get_many(keys, &values, options));
  return values;
}

EntryRange Database::range(Text from, Text to, const RangeOptions& options) const {
  if (options.reverse && is_high_to_low(from, to)) [[unlikely]] {
    Status refusal = check_keys(*this, options.snapshot, check_reverse_bounds,
                                std::string_view(from), std::string_view(to));
    if (!refusal.ok()) return refused<EntryRange>(*this, std::move(refusal));
  }
  return open_checked(*this, [&] {
    if (engine_ == nullptr) [[unlikely]] {
      if (auto local = parts_->delegate->direct_scanner(options.snapshot)) {
        return rpc::DirectCursor<EntryRange>::wrap(local->range(from, to, options), &local);
      }
      const rpc::Call call{.method = Method::kRange,
                           .key = from,
                           .value = to,
                           .reverse = options.reverse,
                           .limit = options.limit,
                           .snapshot = options.snapshot};
      return parts_->delegate->open<EntryRange>(call);
    }
    if (auto* tx = reading_transaction(options.snapshot)) {
      return tx->range(from, to, options.reverse, options.limit);
    }
    if (engine_->is_foreign(options.snapshot)) return EntryRange(engine_->refuse_snapshot());
    return EntryRange(engine_->new_cursor(bounds_of(from, to, options), options.snapshot));
  });
}

EntryRange Database::prefix(Text prefix, const RangeOptions& options) const {
  if (Status refusal = check_prefix(*this, prefix, options.snapshot); !refusal.ok())
    return refused<EntryRange>(*this, std::move(refusal));
  return range(prefix, end_of_prefix(prefix), options);
}

KeyRange Database::keys(Text prefix, const RangeOptions& options) const {
  if (Status refusal = check_prefix(*this, prefix, options.snapshot); !refusal.ok())
    return refused<KeyRange>(*this, std::move(refusal));
  return open_checked(*this, [&] {
    if (engine_ == nullptr) [[unlikely]] {
      if (auto local = parts_->delegate->direct_scanner(options.snapshot)) {
        return rpc::DirectCursor<KeyRange>::wrap(local->keys(prefix, options), &local);
      }
      const rpc::Call call{.method = Method::kKeys,
                           .key = prefix,
                           .reverse = options.reverse,
                           .limit = options.limit,
                           .snapshot = options.snapshot};
      return parts_->delegate->open<KeyRange>(call);
    }
    if (auto* tx = reading_transaction(options.snapshot)) {
      return tx->keys(prefix, options.reverse, options.limit);
    }
    if (engine_->is_foreign(options.snapshot)) return KeyRange(engine_->refuse_snapshot());
    return KeyRange(
        engine_->new_cursor(keys_of(prefix, end_of_prefix(prefix), options), options.snapshot));
  });
}

Result<uint64_t> Database::count(Text prefix, const ReadOptions& options) const {
  ASHLAR_TRY(check_prefix(*this, prefix, options.snapshot));
  return count_range(prefix, end_of_prefix(prefix), options);
}

Result<uint64_t> Database::count_range(Text from, Text to, const ReadOptions& options) const {
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->ask<uint64_t>(
        {.method = Method::kCountRange, .key = from, .value = to, .snapshot = options.snapshot});
  }
  if (auto* tx = reading_transaction(options.snapshot)) {
    return tx->count_range(from, to);
  }
  if (engine_->is_foreign(options.snapshot)) return engine_->refuse_snapshot();
  return count_rows(*engine_->new_cursor(keys_of(from, to, {}), options.snapshot));
}

Status Database::write(const Batch& batch, const WriteOptions& options) {
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->perform({.method = Method::kWrite, .batch = &batch, .write = options});
  }
  if (auto* tx = bound_for_write(options)) return tx->write(batch, options.ttl);
  const PlainBatch plain(batch, options.ttl);
  bool done = true;
  const Status status = parts_->write_path().run_with_entries(
      [&](const IndexSet& set) { return plain.is_covered_by(set); },
      [&](uint64_t rules) { return plain.write(*engine_, rules, options.durability); },
      [&](const IndexSet& set) -> Status {
        ASHLAR_TRY_ASSIGN(done, plain.write_with_entries(*engine_, set, options.durability));
        return {};
      });
  if (done) return status;
  return parts_->write_path().run_transaction(options, "write", [&](Transaction& tx) {
    return DatabaseInternals::ignoring_expiry(tx).write(batch, options.ttl);
  });
}

Status Database::del_range(Text from, Text to, const WriteOptions& options) {
  ASHLAR_TRY(refuse_ttl(options));
  if (auto* tx = bound_for_write(options)) return tx->del_range(from, to);
  Batch batch;
  batch.del_range(from, to);
  return write(batch, options);
}

// --- Read, decide, write ---------------------------------------------------------------------

Result<int64_t> Database::increment(Text key, Integer delta, const WriteOptions& options) {
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->ask<int64_t>(
        {.method = Method::kIncrement, .key = key, .number = delta, .write = options});
  }
  if (auto* tx = bound_for_write(options)) return tx->increment(key, delta, options.ttl);
  ASHLAR_TRY(check_key(key));
  ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms, engine_->expiry_of(options.ttl));
  const StoredKey stored(key);
  return parts_->write_path().run(
      key, options, "increment", [&](const IndexSet& set) { return set.covers(stored); },
      [&](uint64_t rules) -> Result<int64_t> {
        IncrementGate gate(stored, delta, expires_at_ms);
        Commit commit;
        commit.set_rules(rules);
        ASHLAR_TRY(engine_->write_through(&gate, &commit, options.durability));
        return gate.sum();
      },
      [&](Transaction& tx) { return tx.increment(key, delta, options.ttl); });
}

Result<bool> Database::compare_and_set(Text key, OptionalText expected, OptionalText desired,
                                       const WriteOptions& options) {
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->ask<bool>({.method = Method::kCompareAndSet,
                                        .key = key,
                                        .expected = expected,
                                        .desired = desired,
                                        .write = options});
  }
  if (auto* tx = bound_for_write(options)) {
    return tx->compare_and_set(key, expected, desired, options.ttl);
  }
  ASHLAR_TRY(check_key(key));
  if (desired) ASHLAR_TRY(check_value(*desired));
  ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms, engine_->expiry_of(options.ttl));
  const StoredKey stored(key);
  return parts_->write_path().run(
      key, options, "compare_and_set", [&](const IndexSet& set) { return set.covers(stored); },
      [&](uint64_t rules) -> Result<bool> {
        CompareAndSetGate gate(stored, expected);
        BegunCommit begun(*engine_, rules);
        Commit& commit = *begun;
        if (desired) {
          ASHLAR_TRY(engine_->add_set(stored, *desired, expires_at_ms, &commit));
        } else {
          commit.del(stored);
        }
        ASHLAR_TRY(engine_->write_through(&gate, &commit, options.durability));
        return gate.done();
      },
      [&](Transaction& tx) { return tx.compare_and_set(key, expected, desired, options.ttl); });
}

// --- Time to live ----------------------------------------------------------------------------

Result<std::optional<std::chrono::milliseconds>> Database::ttl(Text key,
                                                               const ReadOptions& options) const {
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->ask<rpc::TimeLeft>(
        {.method = Method::kTtl, .key = key, .snapshot = options.snapshot});
  }
  if (auto* tx = reading_transaction(options.snapshot)) return tx->ttl(key);
  ASHLAR_TRY_ASSIGN(const std::optional<uint64_t> expiry, expires_at_ms(key, options));
  if (!expiry) return std::optional<std::chrono::milliseconds>();
  engine_->clock_keeper().rewind_if_ahead();
  const uint64_t now = engine_->now_ms();
  if (now >= *expiry) return Status::no_such_key();
  return std::optional(std::chrono::milliseconds(*expiry - now));
}

Result<std::optional<uint64_t>> Database::expires_at_ms(Text key,
                                                        const ReadOptions& options) const {
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->ask<rpc::Deadline>(
        {.method = Method::kExpiresAt, .key = key, .snapshot = options.snapshot});
  }
  if (auto* tx = reading_transaction(options.snapshot)) return tx->expires_at_ms(key);
  if (engine_->is_foreign(options.snapshot)) return engine_->refuse_snapshot();
  ASHLAR_TRY(check_key(key));
  const EpochGuard guard;
  FoundEntry found;
  found.wants_value = false;
  ASHLAR_TRY(engine_->find(StoredKey(key), options.snapshot, &found));
  const uint64_t deadline = deadline_of(found.expires_at_ms);
  return deadline == 0 ? std::optional<uint64_t>() : deadline;
}

Status Database::persist(Text key, const WriteOptions& options) {
  ASHLAR_TRY(refuse_ttl(options));
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->perform({.method = Method::kPersist, .key = key, .write = options});
  }
  if (auto* tx = bound_for_write(options)) return tx->persist(key);
  return parts_->write_path().run_transaction(options, "persist",
                                              [&](Transaction& tx) { return tx.persist(key); });
}

Status Database::expire(Text key, std::chrono::system_clock::time_point at,
                        const WriteOptions& options) {
  ASHLAR_TRY(refuse_ttl(options));
  if (engine_ == nullptr) [[unlikely]] {
    return parts_->delegate->perform({.method = Method::kExpire,
                                      .key = key,
                                      .number = rpc::milliseconds_of(at),
                                      .write = options});
  }
  if (auto* tx = bound_for_write(options)) return tx->expire(key, at);
  return parts_->write_path().run_transaction(options, "expire",
                                              [&](Transaction& tx) { return tx.expire(key, at); });
}

// --- Transactions ----------------------------------------------------------------------------

Transaction Database::begin(const TransactionOptions& options) {
  return begin_checked(*this, [&] {
    if (engine_ == nullptr) return parts_->delegate->begin(options, {});
    if (!options.read_only) engine_->clock_keeper().rewind_if_ahead();
    auto state = std::allocate_shared<TransactionState>(RecyclingAllocator<TransactionState>(),
                                                        *engine_, options, parts_->indexes.get());
    state->set_validates_expiry(true);
    return Transaction(std::move(state));
  });
}

std::chrono::microseconds Database::pause_after(int conflicts) {
  return ashlar::pause_after(conflicts, *real_env());
}

Transaction DatabaseInternals::begin(Database& database, const TransactionOptions& options,
                                     const rpc::Attempt& attempt) {
  if (options.read_only) return database.begin(options);
  if (database.engine_ == nullptr) {
    return begin_checked(database,
                         [&] { return database.parts_->delegate->begin(options, attempt); });
  }
  const std::chrono::milliseconds turn = turn_after(attempt.conflicts);
  // A retry would conflict again with a commit that still waits for its sync.
  if (attempt.conflicts > 0 && !database.engine_->is_inherited()) database.engine_->go_first(turn);
  Transaction transaction = database.begin(options);
  if (turn.count() > 0) state(transaction)->adopt_turn();
  if (attempt.rebases) state(transaction)->allow_rebase();
  return transaction;
}

Transaction Database::begin_after(int conflicts, const TransactionOptions& options) {
  return DatabaseInternals::begin(*this, options, {conflicts});
}

Transaction Database::begin_attempt(int conflicts, bool is_last,
                                    const TransactionOptions& options) {
  if (conflicts < 0) return begin(options);
  // On a gateway the reads of attempts 0 and 1 may conflict, which those of the last one must not.
  return DatabaseInternals::begin(*this, options,
                                  {is_last && conflicts < 2 ? -1 : conflicts, true, !is_last});
}

Status Database::begin_transaction(const TransactionOptions& options) {
  ASHLAR_TRY(require_no_scope());
  if (parts_->thread_transactions().mine() != nullptr)
    return Status::invalid_argument("this thread has a transaction open already");
  const auto try_begin = [&] {
    return engine_ != nullptr ? Result<Transaction>(begin(options))
                              : parts_->delegate->try_begin(options, {});
  };
  ASHLAR_TRY_ASSIGN(Transaction begun, begin_checked(*this, try_begin));
  rpc::usage_of(begun).release_database();  // which owns it
  parts_->thread_transactions().bind(std::move(begun));
  return {};
}

Status Database::require_unbound() const {
  if (engine_ != nullptr) ASHLAR_TRY(engine_->check_process());
  if (parts_->thread_transactions().mine() == nullptr) return {};
  return Status::invalid_argument(
      "this call cannot be part of the transaction that is open already; make it in outside()");
}

Status Database::require_no_scope() const {
  if (engine_ != nullptr) ASHLAR_TRY(engine_->check_process());
  if (parts_->thread_transactions().scope() == nullptr) return {};
  return Status::invalid_argument(
      "the body of transact() or outside() cannot begin or end its thread's transaction; use "
      "transact(), or end the transaction that the body was given");
}

Result<Transaction*> Database::require_bound() const {
  if (engine_ != nullptr) ASHLAR_TRY(engine_->check_process());
  Transaction* const tx = parts_->thread_transactions().mine();
  if (tx == nullptr) return Status::invalid_argument("this thread has no transaction open");
  return tx;
}

Status Database::commit() {
  ASHLAR_TRY(require_no_scope());
  ASHLAR_TRY_ASSIGN(Transaction* const tx, require_bound());
  // However it ends: the calls behind it are not meant to be part of it.
  struct Unbound {
    ~Unbound() { bound.unbind(); }
    ThreadTransactions& bound;
  } const unbound{parts_->thread_transactions()};
  return tx->commit();
}

Status Database::rollback() {
  ASHLAR_TRY(require_no_scope());
  ASHLAR_TRY(require_bound().status());
  parts_->thread_transactions().unbind();
  return {};
}

Status Database::savepoint(std::string_view name) {
  ASHLAR_TRY_ASSIGN(Transaction* const tx, require_bound());
  return tx->savepoint(name);
}

Status Database::rollback_to(std::string_view name) {
  ASHLAR_TRY_ASSIGN(Transaction* const tx, require_bound());
  return tx->rollback_to(name);
}

Status Database::run_attempts(const TransactionOptions& options,
                              const std::function<Status(Transaction&)>& body) {
  constexpr int kMostConflicts = 100;
  if (engine_ != nullptr) ASHLAR_TRY(engine_->check_process());
  ThreadTransactions& threads = parts_->thread_transactions();
  if (Transaction* const outer = threads.mine(!options.read_only)) {
    const ThreadTransactions::Scope scope(threads, outer);
    return run_nested(*outer, options, [&](Transaction& nested) { return run_body(nested, body); });
  }
  Env& env = engine_ != nullptr ? engine_->env() : *real_env();
  for (int conflicts = 0;; env.sleep(ashlar::pause_after(++conflicts, env))) {
    const uint64_t begun_ns = engine_ == nullptr ? env.monotonic_ns() : 0;
    Transaction transaction = begin_attempt(conflicts, conflicts == kMostConflicts, options);
    // A body that writes outside() must not wait for its own turn.
    if (const auto& state = DatabaseInternals::state(transaction)) state->lend_turn();
    TransactionAlias joined(transaction);
    const ThreadTransactions::Scope scope(threads, &joined.get());
    Status done = run_body(transaction, body);
    if (done.ok() && transaction.is_open()) done = transaction.commit();
    if (!done.is(StatusCode::kConflict) || conflicts == kMostConflicts) return done;
    transaction.rollback();
    if (engine_ == nullptr) {
      const std::chrono::nanoseconds attempt(env.monotonic_ns() - begun_ns);
      env.sleep(pause_after_remote(conflicts + 1, attempt, env));
    }
  }
}

void Database::run_outside(const std::function<void()>& body) const {
  const ThreadTransactions::Scope scope(parts_->thread_transactions(), nullptr);
  body();
}

// --- Moments and care ------------------------------------------------------------------------

Snapshot Database::snapshot() const {
  if (engine_ == nullptr) [[unlikely]]
    return parts_->delegate->snapshot();
  return engine_->take_snapshot();
}
Status Database::flush() {
  if (engine_ == nullptr) {
    return parts_->delegate->perform({.method = Method::kFlush});
  }
  return engine_->flush();
}
Status Database::sync() {
  if (engine_ == nullptr) {
    return parts_->delegate->perform({.method = Method::kSync});
  }
  return engine_->sync();
}
Status Database::compact() {
  if (engine_ == nullptr) {
    return parts_->delegate->perform({.method = Method::kCompact});
  }
  return engine_->compact();
}
Status Database::wait_for_background() {
  if (engine_ == nullptr) {
    return parts_->delegate->perform({.method = Method::kWaitForBackground});
  }
  return engine_->wait_for_background();
}

Status Database::checkpoint(Text destination) const {
  if (engine_ == nullptr) {
    return parts_->delegate->perform({.method = Method::kCheckpoint, .key = destination});
  }
  ASHLAR_TRY(check_folder_path(destination, &engine_->env().env_for_copies()));
  return engine_->checkpoint(std::string(destination));
}

bool Database::is_outdated() const {
  return engine_ != nullptr && engine_->is_outdated();
}

Statistics Database::statistics() const {
  Result<Statistics> read = DatabaseInternals::statistics(*this);
  if (read.ok()) return *std::move(read);
  Statistics none;
  none.writable = false;
  none.state = read.status().to_string();
  return none;
}

}  // namespace ashlar
