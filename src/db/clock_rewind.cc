#include "db/clock_rewind.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "base/best_effort.h"
#include "base/coding.h"
#include "base/hash.h"
#include "base/immediate.h"
#include "base/try.h"
#include "db/engine.h"
#include "db/write/commit_size.h"

namespace ashlar {
namespace {

constexpr std::string_view kTimeFileName = ".time";
// It is deleted but never stored, so every release can apply the commit.
constexpr std::string_view kRewindNoticeKey = "\xff\xff\x07r";
constexpr uint64_t kRewindRetryNs = 5'000'000'000;
// Records that follow each other within this time are a burst.
constexpr uint64_t kBurstPauseNs = 100'000'000;

// Both records consist of numbers, each followed by its complement. All are 0 unless all are
// intact.
template <std::size_t kCount>
std::array<uint64_t, kCount> read_record(const Engine& engine, std::string_view name) {
  std::array<uint64_t, kCount> numbers{};
  const Result<std::string> bytes =
      read_file(engine.env(), join_path(engine.path(), name), 2 * sizeof(numbers));
  if (!bytes.ok()) return {};
  ByteReader in(*bytes);
  for (uint64_t& number : numbers) {
    number = in.fixed<uint64_t>();
    if (in.fixed<uint64_t>() != ~number || !in.ok()) return {};
  }
  return numbers;
}

void write_record(Env& env, const std::string& folder, std::string_view name,
                  std::initializer_list<uint64_t> numbers, bool syncs) {
  const std::string path = join_path(folder, name);
  std::string bytes;
  for (const uint64_t number : numbers) {
    append_fixed(&bytes, number);
    append_fixed(&bytes, ~number);
  }
  const OpenMode mode = env.is_name_taken(path) ? OpenMode::kReadWrite : OpenMode::kCreate;
  const auto file = env.open_file(path, {.mode = mode});
  if (file.ok() && (*file)->write(0, bytes).ok() && (!syncs || (*file)->sync().ok())) return;
  // An outdated record could expire new keys, or cause one full copy after another.
  remove_if_possible(env, path);
  if (syncs) static_cast<void>(env.sync_folder(folder).ok());
}

uint64_t wall_clock_ms(const Engine& engine) {
  return engine.env().wall_clock_us() / 1000;
}

// Restarted with the right time, a primary shows the keys that no compaction has dropped.
bool is_replicated(const Engine& engine) {
  return engine.has_history() &&
         engine.env().is_name_taken(join_path(engine.path(), kTimeFileName));
}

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
  return std::max(read_record<1>(engine, kTimeFileName)[0], engine.clock().expired_until_ms());
}

void record_time(const Engine& engine, uint64_t time_ms, bool syncs) {
  write_record(engine.env(), engine.path(), kTimeFileName, {time_ms}, syncs);
}

bool announces_rewind(const Commit& commit) {
  return commit.items().size() == 1 && commit.items().front().operation.key == kRewindNoticeKey;
}

ClockKeeper::ClockKeeper(Engine& engine) : engine_(engine) {
  engine.clock().on_expired([this](uint64_t deadline_ms) { note_expired(deadline_ms); });
}

void ClockKeeper::open(uint64_t generation) {
  ExpiryClock& clock = engine_.clock();
  const std::lock_guard lock(record_mutex_);
  const auto [time_ms, its_generation, sequence] = read_record<3>(engine_, kExpiryRecordName);
  if (its_generation == generation && sequence <= engine_.last_visible())
    clock.set_expired_until(std::max(time_ms, clock.expired_until_ms()));
  // Until a deferred writer starts, the WAL keeps its generation.
  if (!engine_.read_only()) generation_ = generation;
  if (engine_.log_writer() != nullptr) adopt_generation();
  const uint64_t expired_ms = clock.expired_until_ms();
  if (!clock.follows()) return resume();
  // A former primary may have dropped keys that its new primary still has.
  if (expired_ms != 0 && generation_ != 0) record_time(engine_, recorded_time_ms(engine_));
}

void ClockKeeper::follow_log() {
  const std::lock_guard lock(record_mutex_);
  adopt_generation();
}

void ClockKeeper::adopt_generation() {
  generation_ = engine_.log_writer()->segments().back().generation;
  const uint64_t expired_ms = std::max(engine_.clock().expired_until_ms(), recorded_ms_);
  if (expired_ms != 0) record(expired_ms, expired_ms > wall_clock_ms(engine_));
}

void ClockKeeper::resume() {
  ExpiryClock& clock = engine_.clock();
  const uint64_t now_ms = wall_clock_ms(engine_);
  if (clock.expired_until_ms() <= now_ms + kMinimumRewindMs) {
    clock.advance_to(clock.expired_until_ms());
  } else if (!is_replicated(engine_)) {
    engine_.log_warning(engine_.path() + ": the clock has gone back; expired keys stay expired");
    clock.advance_to(clock.expired_until_ms());
  }
  // A former primary's time shows what replicas may have dropped, but not that any key expired.
  must_announce_ = engine_.has_history() && recorded_time_ms(engine_) > now_ms + kMinimumRewindMs;
}

void ClockKeeper::close() {
  if (engine_.is_inherited()) return;
  const std::lock_guard lock(record_mutex_);
  const uint64_t expired_ms = engine_.clock().expired_until_ms();
  if (recorded_ms_ > expired_ms) record(expired_ms, false);
}

void ClockKeeper::record_in_copy(const std::string& folder, uint64_t generation,
                                 SequenceNumber last) const {
  const uint64_t expired_ms = engine_.clock().expired_until_ms();
  if (expired_ms > wall_clock_ms(engine_))
    write_record(engine_.env().env_for_copies(), folder, kExpiryRecordName,
                 {expired_ms, generation, last}, true);
}

// A scan may meet a million rising deadlines. So the records of a burst lead their deadlines by a
// time that doubles, but never pass the clock.
void ClockKeeper::note_expired(uint64_t deadline_ms) {
  if (engine_.is_inherited()) return;
  ExpiryClock& clock = engine_.clock();
  const std::lock_guard lock(record_mutex_);
  const uint64_t now_ms = clock.latest_ms();
  // A reader from before a rewind still goes by the wrong time.
  if (deadline_ms > now_ms || deadline_ms <= clock.expired_until_ms()) return;
  if (deadline_ms > recorded_ms_) {
    const uint64_t now_ns = engine_.env().monotonic_ns();
    const bool is_burst = recorded_at_ns_ != 0 && now_ns - recorded_at_ns_ < kBurstPauseNs;
    lead_ms_ = is_burst ? std::min(2 * lead_ms_ + 1, now_ms - deadline_ms) : 0;
    recorded_at_ns_ = now_ns;
    record(deadline_ms + lead_ms_, false);
  }
  clock.set_expired_until(deadline_ms);
}

void ClockKeeper::record(uint64_t time_ms, bool syncs) {
  if (generation_ == 0 || engine_.clock().follows()) return;
  recorded_ms_ = time_ms;
  best_effort([&] {
    write_record(engine_.env(), engine_.path(), kExpiryRecordName,
                 {time_ms, generation_, engine_.last_visible()}, syncs);
  });
}

bool ClockKeeper::must_rewind() const {
  const ExpiryClock& clock = engine_.clock();
  return (clock.latest_ms() > engine_.env().last_tick_us() / 1000 + kMinimumRewindMs ||
          must_announce_) &&
         !clock.follows() && engine_.relay() == nullptr && !engine_.read_only() &&
         !engine_.is_inherited() && engine_.env().monotonic_ns() >= next_attempt_ns_;
}

// [TTL-4]
uint64_t ClockKeeper::rewind() {
  if (immediate::is_active()) return 0;  // the next call outside does it
  const std::lock_guard rewinding(rewind_mutex_);
  if (!must_rewind()) return 0;
  Env& env = engine_.env();
  const uint64_t from_ms = engine_.now_ms();
  const Rewind step{from_ms, std::min(from_ms, wall_clock_ms(engine_))};
  if (const Status deleted = delete_returning_keys(engine_, step); !deleted.ok()) {
    next_attempt_ns_ = env.monotonic_ns() + kRewindRetryNs;
    engine_.log_warning("the clock went back, and expiry stands still: " + deleted.to_string());
    return 0;
  }
  ExpiryClock& clock = engine_.clock();
  const std::lock_guard recording(record_mutex_);
  clock.set_expired_until(std::min(clock.expired_until_ms(), step.to_ms));
  if (recorded_ms_ != 0) record(clock.expired_until_ms(), true);
  if (recorded_time_ms(engine_) > step.to_ms) record_time(engine_, step.to_ms, true);
  must_announce_ = false;
  clock.rewind_from(engine_.last_visible(), step.to_ms);
  engine_.outdate_leases();
  return step.from_ms - step.to_ms;
}

}  // namespace ashlar
