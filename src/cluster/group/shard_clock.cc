#include "cluster/group/shard_clock.h"

#include <algorithm>
#include <utility>

#include "base/mutants.h"
#include "base/try.h"
#include "db/clock_rewind.h"

namespace ashlar::cluster {
namespace {

// An entry for the time alone deletes one of these keys, which never exist, so every release can
// apply it. A rewind's key goes on with a varint: the time from which the log goes back.
constexpr std::string_view kAdvanceKey = "\xff\xff\x07t";
constexpr std::string_view kRewindPrefix = "\xff\xff\x07r";

// How long the log's time may stand still: while keys are known to expire, and otherwise.
constexpr uint64_t kExpiringAdvanceNs = 5'000'000'000;
constexpr uint64_t kIdleAdvanceNs = 60'000'000'000;
// After a smaller step back, a shard's time waits for cluster time.
constexpr uint64_t kMinimumShardRewindMs = 2000;
constexpr std::size_t kMaximumReturningBytes = std::size_t{4} << 20;

}  // namespace

void ShardClock::open(Engine& engine, const ShardState& state) {
  applied(engine, state);
  tick(engine, false);
}

void ShardClock::tick(Engine& engine, bool serves) {
  const Locked lock(mutex_);
  if (!cluster_.is_confirmed()) cluster_.note_logged_time(log_ms_);
  engine.clock().set_offset(cluster_.offset_us());
  if (!serves) engine.clock().rewind(log_ms_);
}

bool ShardClock::must_rewind(const Engine& engine) const {
  const uint64_t shard_ms = engine.now_ms();
  return cluster_.is_confirmed() && shard_ms > cluster_.now_ms() + kMinimumShardRewindMs;
}

bool ShardClock::is_entry_due(const Engine& engine) const {
  const Locked lock(mutex_);
  const bool is_expiring = engine.now_ms() >= first_deadline_ms_;
  const uint64_t idle_ns = engine.env().monotonic_ns() - applied_ns_;
  return idle_ns >= (is_expiring ? kExpiringAdvanceNs : kIdleAdvanceNs) || must_rewind(engine);
}

std::string ShardClock::make_entry(const Engine& engine) const {
  const bool rewinds = must_rewind(engine);
  std::string key(rewinds ? kRewindPrefix : kAdvanceKey);
  if (rewinds) append_varint(&key, engine.now_ms());
  Commit commit;
  commit.del(key);
  commit.seal(rewinds ? cluster_.now_ms() * 1000 : stamp_us(engine));
  return std::string(commit.bytes());
}

bool ShardClock::is_slow_to_apply(std::string_view operations) {
  Operation first;
  std::size_t used = 0;
  return decode_operation_into(&first, operations, &used, false).ok() &&
         first.key.starts_with(kRewindPrefix);
}

Status ShardClock::prepare(Engine& engine, replication::CommitCopy* copy, ShardState* state) {
  Commit& commit = copy->commit();
  if (commit.empty()) return {};
  state->time_ms = copy->timestamp_us() / 1000;
  note_deadlines(commit);
  const std::string_view key = commit.items().front().operation.key;
  is_rewinding_ = key.starts_with(kRewindPrefix);
  if (!is_rewinding_ || ASHLAR_MUTANT("rewind-revives-keys")) return {};
  const uint64_t from_ms = ByteReader(key.substr(kRewindPrefix.size())).varint();
  return delete_returning_keys(engine, from_ms, state->time_ms, &commit);
}

// [CLOCK-3] Each replica looks for itself, since the leader may have dropped the keys already.
Status ShardClock::delete_returning_keys(Engine& engine, uint64_t from_ms, uint64_t to_ms,
                                         Commit* commit) {
  ASHLAR_TRY_ASSIGN(ReturningKeys found,
                    find_returning_keys(engine, {from_ms, to_ms}, {}, kMaximumReturningBytes));
  if (!found.next_key.empty()) {
    // An entry is one commit, so a compaction has to drop most of them.
    engine.clock().settle(from_ms);
    const Status compacted = engine.compact();
    if (!compacted.is(StatusCode::kNoSpace)) ASHLAR_TRY(compacted);
    ASHLAR_TRY_ASSIGN(found,
                      find_returning_keys(engine, {from_ms, to_ms}, {}, kMaximumCommitBytes));
    if (!found.next_key.empty()) return Status::busy("expired keys could not be dropped yet");
  }
  returning_keys_ = std::move(found.keys);
  for (const std::string& key : returning_keys_) commit->del(key);
  return {};
}

void ShardClock::note_deadlines(const Commit& commit) {
  const Locked lock(mutex_);
  for (const Commit::Item& item : commit.items()) {
    const uint64_t deadline_ms = deadline_of(item.operation.expires_at_ms);
    if (deadline_ms == 0) continue;
    first_deadline_ms_ = std::min(first_deadline_ms_, deadline_ms);
    last_deadline_ms_ = std::max(last_deadline_ms_, deadline_ms);
  }
}

// [CLOCK-2]
void ShardClock::applied(Engine& engine, const ShardState& state) {
  const Locked lock(mutex_);
  log_ms_ = state.time_ms;
  applied_ns_ = engine.env().monotonic_ns();
  if (log_ms_ >= last_deadline_ms_) first_deadline_ms_ = UINT64_MAX;
  engine.clock().settle(log_ms_);
  if (!std::exchange(is_rewinding_, false)) return;
  engine.clock().rewind(log_ms_);
  returning_keys_ = std::vector<std::string>();
}

}  // namespace ashlar::cluster
