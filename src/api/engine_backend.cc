#include "api/engine_backend.h"

#include <algorithm>

#include "api/back_off.h"
#include "api/engine_transaction.h"
#include "api/plain_batch.h"
#include "api/read_modify_write.h"
#include "api/write_path.h"
#include "ashlar/call_scope.h"
#include "base/epoch.h"
#include "base/head_mark.h"
#include "base/immediate.h"
#include "base/key_space.h"
#include "base/recycled.h"
#include "db/begun_commit.h"
#include "index/indexed_write.h"
#include "read/leaping_cursor.h"

namespace ashlar::api {
namespace {

// Every how many gets of a thread one is timed.
constexpr unsigned kLatencySampling = 64;

[[gnu::always_inline]] inline Status get_value(const Engine& engine, Bytes key,
                                               const Snapshot* snapshot, std::string* value) {
  const EpochGuard guard;
  FoundEntry found;
  Status status = engine.find(StoredKey(key), snapshot, &found);
  if (!status.ok()) return status;
  // assign() is not inlined, and tests whether the two overlap: 5 % of a get's instructions.
  value->resize_and_overwrite(found.value.size(), [&](char* bytes, size_t size) {
    return std::string_view(found.value).copy(bytes, size);
  });
  return status;
}

[[gnu::noinline]] Status timed_get(Engine& engine, Bytes key, const Snapshot* snapshot,
                                   std::string* value) {
  const uint64_t start = engine.env().monotonic_ns();
  ASHLAR_TRY(get_value(engine, key, snapshot, value));
  engine.get_latency().add(engine.env().monotonic_ns() - start);
  return {};
}

CursorBoundsView bounds_of(const RangeCall& call) {
  return {.from = call.from,
          .to = call.to,
          .reverse = call.reverse,
          .limit = call.limit,
          .user_keys = true,
          .keys_only = call.keys_only,
          .skips_jobs = true};
}

}  // namespace

Result<uint64_t> count_rows(Cursor& cursor) {
  constexpr uint64_t kRowsBetweenLeaps = 64;
  constexpr uint64_t kRowsBetweenPolls = 1 << 16;
  uint64_t count = 0;
  for (uint64_t steps = 1; cursor.valid(); ++steps) {
    uint64_t passed = 0;
    if (steps % kRowsBetweenLeaps == 0) {
      ASHLAR_TRY(immediate::check_time());
      passed = leap(cursor);
      if ((passed > 0 || steps % kRowsBetweenPolls == 0) && CallScope::is_interrupted())
        return Status::aborted("interrupted");
    }
    if (passed == 0) cursor.next();
    count += std::max<uint64_t>(passed, 1);
  }
  return cursor.status().ok() ? Result<uint64_t>(count) : cursor.status();
}

Status correct_clock(Engine& engine) {
  if (!engine.clock_keeper().must_rewind()) return {};
  ASHLAR_TRY(immediate::check_wait());
  engine.clock_keeper().rewind_if_ahead();
  return {};
}

// --- Reads -----------------------------------------------------------------------------------

Status EngineBackend::get(Bytes key, std::string* value) {
  if (engine_.gets().add(1) % kLatencySampling == 0) [[unlikely]]
    return timed_get(engine_, key, snapshot_, value);
  return get_value(engine_, key, snapshot_, value);
}

Result<PinnedValue> EngineBackend::get_pinned(Bytes key, const std::shared_ptr<void>* leases) {
  engine_.gets().add(1);
  return engine_.find_pinned(StoredKey(key), snapshot_, leases);
}

Status EngineBackend::get_many(const std::vector<Bytes>& keys, bool /*is_loose*/, Values* values) {
  engine_.gets().add(keys.size());
  values->resize(keys.size());
  return engine_.find_many(StoredKeys(keys).views(), snapshot_, put_into(values));
}

Result<bool> EngineBackend::exists(Bytes key) {
  const Result<Deadline> found = expires_at_ms(key);
  if (found.ok() || found.status().is(StatusCode::kNotFound)) return found.ok();
  return found.status();
}

Result<TimeLeft> EngineBackend::ttl(Bytes key) {
  ASHLAR_TRY_ASSIGN(const Deadline expiry, expires_at_ms(key));
  if (!expiry) return TimeLeft();
  ASHLAR_TRY(correct_clock(engine_));
  const uint64_t now = engine_.now_ms();
  if (now >= *expiry) return Status::no_such_key();
  return TimeLeft(*expiry - now);
}

Result<Deadline> EngineBackend::expires_at_ms(Bytes key) {
  const EpochGuard guard;
  FoundEntry found;
  found.wants_value = false;
  ASHLAR_TRY(engine_.find(StoredKey(key), snapshot_, &found));
  const uint64_t deadline = deadline_of(found.expires_at_ms);
  return deadline == 0 ? Deadline() : deadline;
}

Scan EngineBackend::range(const RangeCall& call) {
  return {engine_.new_cursor(bounds_of(call), snapshot_)};
}

Result<uint64_t> EngineBackend::count_range(Bytes from, Bytes to) {
  return count_rows(
      *engine_.new_cursor(bounds_of({.from = from, .to = to, .keys_only = true}), snapshot_));
}

// --- Writes ----------------------------------------------------------------------------------

WritePath EngineBackend::write_path() const {
  return {engine_, indexes_};
}

Status EngineBackend::set(Bytes key, Bytes value, const WriteOptions& options) {
  const StoredKey stored(key);
  return write_path().run_with_entries(
      [&](const IndexSet& set) { return set.covers(stored); },
      [&](uint64_t rules) { return engine_.set(stored, value, options, rules); },
      [&](const IndexSet& set) -> Status {
        ASHLAR_TRY(check_value(value));
        ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms, engine_.expiry_of(options.ttl));
        const StoredValue after{value, expires_at_ms};
        Status written = write_indexed(engine_, set, stored, &after, options.durability);
        if (!written.is(StatusCode::kConflict)) return written;
        return write_path().run_on_key(key, options, "set", [&](EngineTransaction& tx) {
          return tx.set(key, value, options);
        });
      });
}

Status EngineBackend::del(Bytes key, const WriteOptions& options) {
  const StoredKey stored(key);
  return write_path().run_with_entries([&](const IndexSet& set) { return set.covers(stored); },
                                       [&](uint64_t rules) {
                                         ThreadCommit reused;
                                         Commit& commit = *reused;
                                         commit.set_rules(rules);
                                         commit.del(stored);
                                         return engine_.write(&commit, options.durability);
                                       },
                                       [&](const IndexSet& set) {
                                         return write_indexed(engine_, set, stored, nullptr,
                                                              options.durability);
                                       });
}

Status EngineBackend::write(const Batch& batch, const WriteOptions& options) {
  const PlainBatch plain(batch, options.ttl);
  bool done = true;
  Status status = write_path().run_with_entries(
      [&](const IndexSet& set) { return plain.is_covered_by(set); },
      [&](uint64_t rules) { return plain.write(engine_, rules, options.durability); },
      [&](const IndexSet& set) -> Status {
        ASHLAR_TRY_ASSIGN(done, plain.write_with_entries(engine_, set, options.durability));
        return {};
      });
  if (done) return status;
  return write_path().run_transaction(options, "write", [&](EngineTransaction& tx) {
    return tx.ignoring_expiry().write(batch, options);
  });
}

Result<int64_t> EngineBackend::increment(Bytes key, int64_t delta, const WriteOptions& options) {
  ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms, engine_.expiry_of(options.ttl));
  const StoredKey stored(key);
  return write_path().run(
      key, options, "increment", [&](const IndexSet& set) { return set.covers(stored); },
      [&](uint64_t rules) -> Result<int64_t> {
        IncrementGate gate(stored, delta, expires_at_ms);
        Commit commit;
        commit.set_rules(rules);
        ASHLAR_TRY(engine_.write_through(&gate, &commit, options.durability));
        return gate.sum();
      },
      [&](EngineTransaction& tx) { return tx.increment(key, delta, options); });
}

Result<bool> EngineBackend::compare_and_set(Bytes key, std::optional<Bytes> expected,
                                            std::optional<Bytes> desired,
                                            const WriteOptions& options) {
  if (desired) ASHLAR_TRY(check_value(*desired));
  ASHLAR_TRY_ASSIGN(const uint64_t expires_at_ms, engine_.expiry_of(options.ttl));
  const StoredKey stored(key);
  return write_path().run(
      key, options, "compare_and_set", [&](const IndexSet& set) { return set.covers(stored); },
      [&](uint64_t rules) -> Result<bool> {
        CompareAndSetGate gate(stored, expected);
        BegunCommit begun(engine_, rules);
        Commit& commit = *begun;
        if (desired) {
          ASHLAR_TRY(engine_.add_set(stored, *desired, expires_at_ms, &commit));
        } else {
          commit.del(stored);
        }
        ASHLAR_TRY(engine_.write_through(&gate, &commit, options.durability));
        return gate.done();
      },
      [&](EngineTransaction& tx) { return tx.compare_and_set(key, expected, desired, options); });
}

Status EngineBackend::update(Bytes key, const Update& update, const WriteOptions& options) {
  return write_path().run_on_key(key, options, "update", [&](EngineTransaction& tx) {
    return tx.update(key, update, options);
  });
}

Status EngineBackend::persist(Bytes key, const WriteOptions& options) {
  return write_path().run_transaction(
      options, "persist", [&](EngineTransaction& tx) { return tx.persist(key, options); });
}

Status EngineBackend::expire(Bytes key, int64_t at_ms, const WriteOptions& options) {
  return write_path().run_transaction(
      options, "expire", [&](EngineTransaction& tx) { return tx.expire(key, at_ms, options); });
}

// --- Transactions ----------------------------------------------------------------------------

std::shared_ptr<EngineTransaction> EngineBackend::new_transaction(const TransactionOptions& options,
                                                                  const Attempt& attempt) {
  const int conflicts = options.read_only ? 0 : attempt.conflicts;
  const std::chrono::milliseconds turn = turn_after(conflicts);
  // A retry would conflict again with a commit that still waits for its sync.
  if (conflicts > 0 && !engine_.is_inherited()) engine_.go_first(turn);
  if (!options.read_only) engine_.clock_keeper().rewind_if_ahead();
  auto state = std::allocate_shared<TransactionState>(RecyclingAllocator<TransactionState>(),
                                                      engine_, options, &indexes_);
  state->set_validates_expiry(true);
  if (turn.count() > 0) state->adopt_turn();
  if (attempt.rebases) state->allow_rebase();
  return std::allocate_shared<EngineTransaction>(RecyclingAllocator<EngineTransaction>(),
                                                 std::move(state));
}

Result<std::shared_ptr<TransactionBackend>> EngineBackend::begin(const TransactionOptions& options,
                                                                 const Attempt& attempt) {
  if (attempt.conflicts > 0) ASHLAR_TRY(immediate::check_wait());
  if (!options.read_only && immediate::is_active()) ASHLAR_TRY(correct_clock(engine_));
  return {new_transaction(options, attempt)};
}

}  // namespace ashlar::api
