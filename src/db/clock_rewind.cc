#include "db/clock_rewind.h"

#include <algorithm>
#include <utility>

#include "base/best_effort.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/try.h"
#include "db/engine.h"
#include "db/write/commit_size.h"

namespace ashlar {
namespace {

// Holds the time and its complement, in 8 bytes each.
constexpr std::string_view kTimeFileName = ".time";
constexpr std::size_t kTimeFileBytes = 2 * sizeof(uint64_t);
// It is deleted but never stored, so every release can apply the commit.
constexpr std::string_view kRewindNoticeKey = "\xff\xff\x07r";
constexpr uint64_t kRewindRetryNs = 5'000'000'000;

// Deletes those of the keys that no commit has written since the snapshot.
class UnchangedKeysGate final : public CommitGate {
 public:
  UnchangedKeysGate(const Engine& engine, const Snapshot& since, std::span<const std::string> keys)
      : engine_(engine), since_(since), keys_(keys) {}

  Status pass(const LatestState& latest, Commit* commit) override {
    commit->clear();
    commit->set_rules(engine_.write_rules());
    for (const std::string& key : keys_) {
      ASHLAR_TRY_ASSIGN(const bool changed, latest.changed(key, hash_key(key), since_.sequence()));
      if (!changed) commit->del(key);
    }
    return {};
  }

 private:
  const Engine& engine_;
  const Snapshot& since_;
  const std::span<const std::string> keys_;
};

Status delete_keys(Engine& engine, const Snapshot& since, std::span<const std::string> keys) {
  UnchangedKeysGate gate(engine, since, keys);
  Commit commit;
  return engine.write_directly(&gate, &commit);
}

// Index entries expire with their documents, so the search finds them too.
Status delete_returning_keys(Engine& engine, const Rewind& rewind) {
  constexpr std::size_t kDeletedBytesPerCommit = std::size_t{256} << 10;
  for (std::string next_key; engine.clock().has_deadlines();) {
    const Snapshot since = engine.take_snapshot();
    ASHLAR_TRY_ASSIGN(ReturningKeys found,
                      find_returning_keys(engine, rewind, next_key, kDeletedBytesPerCommit));
    ASHLAR_TRY(delete_keys(engine, since, found.keys));
    next_key = std::move(found.next_key);
    if (next_key.empty()) break;
  }
  if (engine.has_history()) {
    ASHLAR_TRY(delete_keys(engine, engine.take_snapshot(), {{std::string(kRewindNoticeKey)}}));
  }
  return engine.sync();
}

}  // namespace

Result<ReturningKeys> find_returning_keys(const Engine& engine, const Rewind& rewind,
                                          std::string_view first_key, std::size_t maximum_bytes) {
  ReturningKeys found;
  const auto cursor = engine.new_cursor({.from = first_key, .keys_only = true, .heads = true},
                                        nullptr, rewind.to_ms);
  for (std::size_t bytes = 0; cursor->valid(); cursor->next()) {
    if (!has_expired(cursor->expires_at_ms(), rewind.from_ms)) continue;
    if (bytes >= maximum_bytes) {
      found.next_key = cursor->entry().key;
      break;
    }
    bytes += bytes_in_commit(found.keys.emplace_back(cursor->entry().key), {}, 0);
  }
  ASHLAR_TRY(cursor->status());
  return found;
}

uint64_t recorded_time_ms(const Engine& engine) {
  const Result<std::string> bytes =
      read_file(engine.env(), join_path(engine.path(), kTimeFileName), kTimeFileBytes);
  if (!bytes.ok()) return 0;
  ByteReader in(*bytes);
  const auto time_ms = in.fixed<uint64_t>();
  return in.fixed<uint64_t>() == ~time_ms && in.ok() ? time_ms : 0;
}

void record_time(const Engine& engine, uint64_t time_ms, bool syncs) {
  Env& env = engine.env();
  const std::string path = join_path(engine.path(), kTimeFileName);
  std::string bytes;
  append_fixed(&bytes, time_ms);
  append_fixed(&bytes, ~time_ms);
  const OpenMode mode = env.is_name_taken(path) ? OpenMode::kReadWrite : OpenMode::kCreate;
  const auto file = env.open_file(path, {.mode = mode});
  if (file.ok() && (*file)->write(0, bytes).ok() && (!syncs || (*file)->sync().ok())) return;
  // An outdated record could expire new keys, or cause one full copy after another.
  remove_if_possible(env, path);
  if (syncs) static_cast<void>(env.sync_folder(engine.path()).ok());
}

bool announces_rewind(const Commit& commit) {
  return commit.items().size() == 1 && commit.items().front().operation.key == kRewindNoticeKey;
}

ClockKeeper::ClockKeeper(Engine& engine) : engine_(engine) {
  engine.clock().on_record_due([this] { best_effort([this] { record(kMinimumRewindMs); }); });
}

void ClockKeeper::resume() {
  ExpiryClock& clock = engine_.clock();
  const uint64_t now_ms = clock.now_ms();
  uint64_t recorded_ms = recorded_time_ms(engine_);
  if (recorded_ms > now_ms + kMinimumRewindMs) {
    engine_.log_warning(engine_.path() + ": the clock has gone back by " +
                        std::to_string((recorded_ms - now_ms) / 1000) +
                        " s; keys that had expired stay expired");
    recorded_ms += kMinimumRewindMs;  // by which the record may lag
    clock.advance_to(recorded_ms);
  }
  if (!engine_.read_only()) clock.set_record_due(recorded_ms + kMinimumRewindMs);
}

void ClockKeeper::record(uint64_t lag_ms) {
  ExpiryClock& clock = engine_.clock();
  const std::unique_lock lock(record_mutex_, std::try_to_lock);
  if (!lock.owns_lock() || clock.follows() || engine_.is_inherited()) return;
  const uint64_t now_ms = clock.advance_to(engine_.env().wall_clock_us() / 1000);
  if (!clock.is_record_due(now_ms + kMinimumRewindMs - lag_ms)) return;
  record_time(engine_, now_ms);
  clock.set_record_due(now_ms + kMinimumRewindMs);
}

bool ClockKeeper::must_rewind() const {
  const ExpiryClock& clock = engine_.clock();
  return clock.latest_ms() > engine_.env().last_tick_us() / 1000 + kMinimumRewindMs &&
         !clock.follows() && engine_.relay() == nullptr && !engine_.read_only() &&
         !engine_.is_inherited() && engine_.env().monotonic_ns() >= next_attempt_ns_;
}

// [TTL-4]
uint64_t ClockKeeper::rewind() {
  const std::lock_guard rewinding(rewind_mutex_);
  if (!must_rewind()) return 0;
  Env& env = engine_.env();
  const Rewind step{engine_.now_ms(), env.wall_clock_us() / 1000};
  if (const Status deleted = delete_returning_keys(engine_, step); !deleted.ok()) {
    next_attempt_ns_ = env.monotonic_ns() + kRewindRetryNs;
    engine_.log_warning("the clock went back, and expiry stands still: " + deleted.to_string());
    return 0;
  }
  ExpiryClock& clock = engine_.clock();
  const std::lock_guard recording(record_mutex_);
  if (clock.has_deadlines() || recorded_time_ms(engine_) != 0)
    record_time(engine_, step.to_ms, true);
  clock.set_record_due(step.to_ms + kMinimumRewindMs);
  clock.rewind_from(engine_.last_visible(), step.to_ms);
  return step.from_ms - step.to_ms;
}

}  // namespace ashlar
