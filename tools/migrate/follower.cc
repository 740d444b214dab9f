#include "tools/migrate/follower.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "base/try.h"
#include "tools/format/units.h"
#include "types/server_keys.h"

namespace ashlar::tools::migrate {
namespace {

using std::chrono::duration_cast;
using std::chrono::milliseconds;

constexpr milliseconds kPollInterval{50};
constexpr milliseconds kStateInterval{250};
// Inspections take at most a twentieth of the time.
constexpr milliseconds kInspectionInterval{1000};
constexpr int kRestPerInspection = 20;
// The last round starts after the first time without a write, and ends after the second.
constexpr milliseconds kQuietBeforeLastRound{250};
constexpr milliseconds kQuietTime{1000};
constexpr milliseconds kFollowRetryPause{200};
constexpr std::chrono::minutes kMaximumOutage{5};

bool may_pass(const Status& failure) {
  return failure.is(StatusCode::kIoError) || failure.is(StatusCode::kUncertain) ||
         failure.is(StatusCode::kBusy) || failure.is(StatusCode::kConflict);
}

}  // namespace

Follower::Follower(ServerDataset* source, Dataset* target, KeyWriter* writer, Options options)
    : source_(*source),
      target_(*target),
      options_(std::move(options)),
      claim_(source, target, writer, options_.replaces, options_.on_note),
      copier_(source, target, writer, &backlog_, &claim_.ledger(),
              [this](redis::Key key) { return watch_ && watch_->has_pending_change(key); }) {}

Result<milliseconds> Follower::run() {
  ASHLAR_TRY(start());
  ASHLAR_TRY(repeat([this] { return step(); }));
  ASHLAR_TRY(repeat([this]() -> Result<bool> {
    ASHLAR_TRY(claim_.release());
    return true;
  }));
  return duration_cast<milliseconds>(Clock::now() - drain_begin_.value_or(Clock::now()));
}

Status Follower::repeat(const std::function<Result<bool>()>& step) {
  std::optional<Clock::time_point> failing_since;
  while (!interrupted()) {
    const Result<bool> is_done = step();
    if (is_done.ok() && *is_done) return {};
    if (is_done.ok()) {
      failing_since.reset();
    } else {
      if (!may_pass(is_done.status())) return is_done.status();
      if (!failing_since) {
        options_.on_note(fmt::format("warning: {}; trying again", is_done.status().message()));
        failing_since = Clock::now();
      }
      if (Clock::now() - *failing_since > kMaximumOutage) return is_done.status();
      next_inspection_ = {};
      std::this_thread::sleep_for(kFollowRetryPause);
    }
    publish_state();
  }
  return interrupted_error();
}

Result<bool> Follower::step() {
  if (!drain_begin_ && FinishRequest::has_come()) drain_begin_ = Clock::now();
  if (watch_ == nullptr) ASHLAR_TRY(start());
  if (passes_.empty() && !backlog_.has_round()) std::this_thread::sleep_until(next_poll_);
  if (Clock::now() >= next_poll_) ASHLAR_TRY(poll(false));
  if (watch_ != nullptr && Clock::now() >= next_inspection_) ASHLAR_TRY(inspect());
  if (watch_ == nullptr) return false;
  if (!backlog_.has_round()) {
    // During a scan the changes wait while they can, since many of those keys will change again.
    if (passes_.empty() || backlog_.has_many_changes()) {
      start_round();
    } else {
      ASHLAR_TRY(scan_next());
    }
  }
  ASHLAR_TRY(copy_batch());
  if (!is_complete_ && passes_.empty() && copied_until_ > passes_end_) {
    ASHLAR_TRY(inspect());
    if (watch_ == nullptr || !passes_.empty()) return false;
    ASHLAR_TRY(check_listing());
    if (watch_ == nullptr) return false;
    ASHLAR_TRY(options_.on_complete());
    if (!finish_request_) finish_request_.emplace();
    is_complete_ = true;
  }
  if (!drain_begin_ || !is_complete_ || backlog_.has_round()) return false;
  if (last_write_ > *drain_begin_ + 2 * kQuietTime &&
      !std::exchange(has_warned_of_writers_, true)) {
    options_.on_note(fmt::format(
        "warning: the source is still being written to{}; stop its writers, or give up with "
        "Control-C",
        last_written_key_.empty() ? "" : ", such as " + last_written_key_));
  }
  if (copied_until_ - last_write_ < kQuietBeforeLastRound) return false;
  return try_to_finish();
}

Status Follower::start() {
  ASHLAR_TRY_ASSIGN(source_overview_, source_.inspect());
  ASHLAR_TRY_ASSIGN(auto watch, ChangeWatch::open(source_, source_overview_));
  auto collector = std::make_unique<ChangeCollector>(std::move(watch));
  ASHLAR_TRY(claim_.take(source_overview_));
  ASHLAR_TRY_ASSIGN(target_overview_, target_.inspect());
  passes_.clear();
  for (const int database : target_overview_.databases) passes_.push_back({database, true});
  databases_.clear();
  scanned_keys_ = named_changes_ = 0;
  watch_ = std::move(collector);
  // [MOVE-1] The databases to scan are those of an inspection after the subscription.
  next_inspection_ = {};
  return {};
}

// [MOVE-3]
void Follower::start_over(const std::string& reason) {
  options_.on_note(fmt::format("warning: {}; scanning both sides again", reason));
  watch_.reset();
  backlog_.clear_changes();
  last_write_ = Clock::now();
  is_complete_ = false;
}

Status Follower::inspect() {
  const Clock::time_point begin = Clock::now();
  ASHLAR_TRY_ASSIGN(const Overview source, source_.inspect());
  ASHLAR_TRY_ASSIGN(const Overview target, target_.inspect());
  const uint64_t evicted = std::exchange(target_overview_.evicted_keys, target.evicted_keys);
  if (target.evicted_keys > evicted) {
    return Status::out_of_memory(
        fmt::format("the target has evicted {}; raise its maxmemory, and run the import again",
                    human_count(target.evicted_keys - evicted, "key", "keys")));
  }
  ASHLAR_TRY(claim_.check());
  source_overview_.keys = source.keys;
  source_overview_.denied_databases = source.denied_databases;
  if (source.incarnation != source_overview_.incarnation) {
    start_over("the source has restarted, failed over or moved slots");
  } else if (source.swaps != source_overview_.swaps) {
    start_over("the source has swapped databases");
  } else if (target.incarnation != target_overview_.incarnation) {
    start_over("the target has restarted, failed over or moved slots");
  }
  for (const int database : source.databases) {
    if (watch_ == nullptr || databases_.contains(database)) continue;
    ASHLAR_TRY(watch_->add_database(database));
    databases_.insert(database);
    passes_.push_back({database, false});
    is_complete_ = false;
  }
  inspection_time_ = Clock::now() - begin;
  next_inspection_ = Clock::now() + std::max<Clock::duration>(
                                        kInspectionInterval, kRestPerInspection * inspection_time_);
  return {};
}

Status Follower::poll(bool is_exact) {
  const Clock::time_point begin = Clock::now();
  bool has_room = true;
  const Result<bool> is_current =
      watch_->poll(is_exact, [&](std::optional<int> database, const std::string& name) {
        for (const int each : databases_) {
          if (database.value_or(each) != each) continue;
          has_room &= backlog_.add_change({each, name});
          ++named_changes_;
        }
      });
  if (is_current.ok() && *is_current) named_until_ = begin;
  next_poll_ = begin + kPollInterval;
  if (const std::string loss = has_room ? watch_->loss() : kTooManyChanges; !loss.empty())
    start_over(loss);
  return is_current.status();
}

// Each key that the source counts has been listed by the scan, or been named as changed.
Status Follower::check_listing() {
  ASHLAR_TRY_ASSIGN(const KeyCount counted, source_.count());
  const Clock::time_point counted_at = Clock::now();
  if (counted.keys > scanned_keys_ + named_changes_) ASHLAR_TRY(poll(true));
  source_.unlisted.clear();
  const uint64_t seen = scanned_keys_ + named_changes_;
  if (named_until_ >= counted_at) note_unlisted_keys(counted, {seen, seen}, &source_.unlisted);
  return {};
}

void Follower::start_round() {
  round_until_ = named_until_;
  if (backlog_.start_round(Clock::now(), is_draining())) last_write_ = Clock::now();
}

Status Follower::scan_next() {
  Pass& pass = passes_.front();
  // After a failure the pass has no scan, and begins again.
  Dataset::Scan scan = std::exchange(pass.scan, nullptr);
  if (!scan) scan = (pass.is_of_target ? target_ : source_).scan(pass.database);
  ASHLAR_TRY_ASSIGN(std::optional<Names> listed, scan());
  // Nothing shows which keys the source lacks in a database that it denies.
  if (!listed || source_overview_.denied_databases.contains(pass.database)) {
    passes_.pop_front();
    passes_end_ = Clock::now();
    return {};
  }
  Names names = std::move(*listed);
  if (!pass.is_of_target) {
    scanned_keys_ += names.size();
  } else if (databases_.contains(pass.database)) {
    ASHLAR_TRY_ASSIGN(names, source_.find_missing(pass.database, std::move(names)));
  }
  backlog_.add_to_round({pass.database, std::move(names)});
  pass.scan = std::move(scan);
  return {};
}

Status Follower::copy_batch() {
  if (backlog_.has_round()) {
    const Backlog::Batch batch = backlog_.take_batch();
    // A database that is not watched had no keys, and is scanned if it gets some.
    const KeyCopier::Mode mode{databases_.contains(batch.database), round_until_ && is_draining()};
    if (Status copied = copier_.copy(batch, mode); !copied.ok()) {
      backlog_.add_to_round(batch);  // [MOVE-2]
      backlog_.note_uncertain(batch);
      return copied;
    }
    if (const auto& written = copier_.written_key(); round_until_ && written) {
      last_write_ = std::max(last_write_, *round_until_);
      last_written_key_ = redis::key_text({batch.database, *written});
    }
  }
  if (!backlog_.has_round() && round_until_) {
    copied_until_ = *round_until_;
    round_until_.reset();
  }
  return {};
}

Status Follower::copy_round() {
  do {
    ASHLAR_TRY(copy_batch());
    publish_state();
  } while (backlog_.has_round());
  return {};
}

// [MOVE-4]
Result<bool> Follower::try_to_finish() {
  // Each key that was left out is tried again in this round.
  source_.unread.clear();
  backlog_.start_last_round();
  ASHLAR_TRY(copy_round());
  ASHLAR_TRY(inspect());
  if (!is_complete_) return false;
  ASHLAR_TRY(options_.on_complete());
  std::this_thread::sleep_until(last_write_ + kQuietTime);
  const Clock::time_point end = Clock::now();
  ASHLAR_TRY(poll(true));
  if (!is_complete_) return false;
  const Clock::time_point last_write = last_write_;
  start_round();
  ASHLAR_TRY(copy_round());
  return named_until_ >= end && last_write_ == last_write;
}

void Follower::publish_state() {
  using enum FollowState::Phase;
  const FollowState::Phase phase = !is_complete_ ? kCopying : drain_begin_ ? kDraining : kFollowing;
  const Clock::time_point now = Clock::now();
  if (std::exchange(published_phase_, phase) == phase && now < next_state_) return;
  next_state_ = now + kStateInterval;
  const Clock::duration behind = now - copied_until_;
  const Clock::duration last_round =
      kQuietBeforeLastRound + backlog_.time_of_last_round() + inspection_time_;
  options_.on_state({.phase = phase,
                     .scanned_keys = scanned_keys_,
                     .source_keys = source_overview_.keys,
                     .waiting_keys = backlog_.waiting_keys(),
                     .behind = duration_cast<milliseconds>(behind),
                     .expected_drain = duration_cast<milliseconds>(
                         behind + std::max<Clock::duration>(kQuietTime, last_round))});
}

}  // namespace ashlar::tools::migrate
