// When to merge more than writing by itself asks for: nobody writes, entries have expired, or
// ranges pay for what writers left.
#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "db/engine.h"

namespace ashlar {
namespace {

// Without a commit for this long, the database counts as idle and is tidied up.
constexpr std::chrono::milliseconds kIdleTime{1000};
// Expired entries are looked for at least this often, while there are entries that expire; and not
// more often than that.
constexpr uint64_t kLongestExpiryWaitMs = 60'000;
constexpr uint64_t kShortestExpiryWaitMs = 1'000;
constexpr uint64_t kDeadEntriesBeforeTidying = 20'000;
// A memtable is flushed for ranges once it has so many entries, or this share of what tables have:
// what is merged with it is ten times as much at most, or of a size that takes a few milliseconds.
constexpr uint64_t kEntriesWorthTidying = 20'000;
constexpr uint64_t kLeastEntriesWorthTidying = 1'000;
constexpr uint64_t kShareWorthTidying = 10;
// What they cost a range, in RangeCosts' unit; so many are enough to pay for order.
constexpr uint64_t kSwitchesPerDeadEntry =
    RangeCosts::kSwitchesBeforeOrder / kDeadEntriesBeforeTidying;
// Ranges pay about a microsecond for each run that they have to look into; runs that cost them this
// many times that, after the first, are distributed early.
constexpr uint64_t kRunsScannedBeforeDistribution = 10'000;

uint64_t entries_worth_tidying(const Version& version) {
  uint64_t in_tables = 0;
  for (const auto& table : version.all_tables()) in_tables += table->summary.entry_count;
  return std::clamp(in_tables / kShareWorthTidying, kLeastEntriesWorthTidying,
                    kEntriesWorthTidying);
}

}  // namespace

void Engine::schedule_idle_check() {
  {
    const std::lock_guard lock(background_mutex_);
    if (std::exchange(idle_check_scheduled_, true)) return;
  }
  commits_at_idle_check_ = commits_.load();
  submit(Lane::kMaintenance, kIdleTime, [this] { check_idle(); });
}

// Goes on only while commits come, so that an idle database does not wake up.
void Engine::check_idle() {
  bool is_idle = false;
  {
    const std::lock_guard lock(background_mutex_);
    is_idle = nobody_writes();
    // What waits to be flushed belongs to what is merged: the last flush looks again.
    idle_check_awaits_flushes_ = is_idle && flush_scheduled_ && immutable_count_.load() > 0;
    if (idle_check_awaits_flushes_) return;
    idle_check_scheduled_ = false;
  }
  collect_retired();
  if (!is_idle) {
    lend_memtable_memory(1);
    schedule_idle_check();
    return;
  }
  mark_last_deletions();
  if ((merges_runs_when_idle() || outdates_tables()) && rotate_memtable(1)) {
    {
      const std::lock_guard lock(background_mutex_);
      idle_check_scheduled_ = idle_check_awaits_flushes_ = true;
    }
    schedule_flush();
    return;
  }
  range_costs_.forget_merges();
  drop_unneeded_values();
  budget_.spare_memory().drop();
  drop_next_memtable();
  lend_memtable_memory(0);
  drop_unused_segments();
  schedule_settling(false);
}

// Those that wait for more to come: a single one may have deleted most of the database's bytes.
void Engine::mark_last_deletions() {
  DeadMarker hidden;
  {
    const std::lock_guard lock(commit_mutex_);
    hidden.take(view_, &unmarked_);
  }
  hidden.mark();
}

// What is left in the memtable belongs to them: by itself it would be a run that each range has to
// look into, and too small to be worth a merge.
bool Engine::merges_runs_when_idle() const {
  PickerState state = picker_state();
  state.idle = true;
  return distribution_is_due(*versions_.current(), state);
}

// Whether the memtable deletes or replaces a good part of what tables have, whose room would not be
// given back as long as nobody writes. Not in a small database, in which a few keys that are set
// now and then would have everything written anew each time.
bool Engine::outdates_tables() const {
  constexpr uint64_t kLeastBytes = 1 << 20;
  constexpr uint64_t kShare = 4;
  constexpr std::size_t kRangesLookedAt = 64;
  std::shared_ptr<const ReadView> view;
  {
    const EpochGuard guard;
    view = view_.load(std::memory_order_acquire)->shared_from_this();
  }
  uint64_t entries = 0;
  uint64_t bytes = 0;
  for (const auto& table : view->version->all_tables()) {
    entries += table->summary.entry_count;
    bytes += table->summary.file_bytes;
  }
  for (const auto& [number, file] : view->version->value_files) bytes += file->summary.file_bytes;
  if (entries == 0 || bytes < kLeastBytes) return false;
  if (view->active->has_deletes() && has_deleted_values(*view->version, picker_state()))
    return true;
  uint64_t outdated = view->active->entry_count();
  std::size_t ranges = 0;
  for (const auto& layer : view->active->range_tombstones().layers()) {
    for (const RangeTombstone& tombstone : layer->all()) {
      if (outdated >= entries / kShare || ++ranges > kRangesLookedAt) return true;
      outdated += estimate_entries(tombstone.from, tombstone.to).value_or(0);
    }
  }
  return outdated >= (entries + kShare - 1) / kShare;
}

// What the log keeps ready for writers who do not come.
void Engine::drop_unused_segments() {
  log_->use_long_segments(false);
  log_->rest();
  shorten_log();
}

// Where all of the log is in tables, most of its last segment is room for nothing. An archive gets
// whole segments, and would get more of them.
void Engine::shorten_log() {
  const auto is_in_tables = [this] {
    return active_->empty() && immutable_count_.load(std::memory_order_acquire) == 0;
  };
  {
    const std::lock_guard lock(commit_mutex_);
    if (!is_in_tables() || archive_) return;
  }
  const uint64_t before = log_->end();
  if (const Status entered = log_->enter_short_segment(); !entered.ok()) {
    return note_write_failure(entered);
  }
  Status status;
  VersionEdit edit;
  uint64_t start = 0;
  {
    const std::lock_guard lock(commit_mutex_);
    start = log_->end();
    if (!is_in_tables() || start == before) return;
    edit.last_sequence = last_sequence_;
    status = replace_active(start, 0, 0, false);
  }
  edit.log_start = start;
  // Others may have committed and flushed since the segment was entered.
  edit.log_synced = std::min(start, log_->durable());
  if (status.ok()) status = versions_.apply(std::move(edit), {}, jobs_->publish);
  if (status.ok()) status = release_log(start);
  log_->drop_spares();
  if (!status.ok()) log(LogLevel::kWarning, "the log was not shortened: " + status.to_string());
}

// Entries expire although nobody writes.
void Engine::schedule_expiry_check() {
  const uint64_t next = next_expiry_ms(*versions_.current());
  if (next == 0) return;
  {
    const std::lock_guard lock(background_mutex_);
    if (std::exchange(expiry_check_scheduled_, true)) return;
  }
  const uint64_t now = clock_.now_ms();
  // What has expired and is still there wasn't worth a merge.
  const uint64_t wait = next > now
                            ? std::clamp(next - now, kShortestExpiryWaitMs, kLongestExpiryWaitMs)
                            : kLongestExpiryWaitMs;
  submit(Lane::kMaintenance, std::chrono::milliseconds(wait), [this] {
    {
      const std::lock_guard lock(background_mutex_);
      expiry_check_scheduled_ = false;
    }
    // A few that expire are no reason to merge all that writers leave.
    if (!has_expired_garbage(*versions_.current(), clock_.now_ms())) return schedule_expiry_check();
    tidying_.begin(Tidying::Reason::kGarbage);
    schedule_merge();
  });
}

void Engine::note_runs_scanned(uint64_t count) {
  if (runs_scanned_.fetch_add(count, std::memory_order_relaxed) < kRunsScannedBeforeDistribution) {
    return;
  }
  runs_scanned_.store(0, std::memory_order_relaxed);
  bool written = false;
  {
    const std::lock_guard lock(background_mutex_);
    // The last memtable's run would be left behind, and what has begun distributes them.
    if (tidying_scheduled_ || tidying_.has_begun()) return;
    if (tidy_flushed_.load() && immutable_count_.load() <= 1) return;
    // So would be what waits to be flushed, and merging would slow that down. Beside writers there
    // is always more of it.
    const uint64_t commits = commits_.load();
    written = std::exchange(commits_at_scan_check_, commits) != commits;
    scan_checks_beside_writers_ = written ? scan_checks_beside_writers_ + 1 : 0;
    if ((written || immutable_count_.load() > 0) && scan_checks_beside_writers_ < 2) return;
    if (written) runs_are_scanned_ = true;
  }
  if (written) return schedule_merge();
  submit(Lane::kMaintenance, std::chrono::milliseconds::zero(), [this] {
    const bool flush_first = rotate_memtable(1);
    {
      // Only now: merges may be looked for at any time.
      const std::lock_guard lock(background_mutex_);
      runs_are_scanned_ = true;
    }
    if (flush_first) {
      schedule_flush();
    } else {
      schedule_merge();
    }
  });
}

void Engine::note_scan(const UserCursor::Report& report) {
  if (options_.read_only || failed_.load(std::memory_order_relaxed)) return;
  // While a merge runs, nobody knows yet what it cost or what it leaves.
  const bool awaited = merge_running_.load(std::memory_order_relaxed) || tidying_.has_begun() ||
                       tidy_flushed_.load(std::memory_order_relaxed);
  const uint64_t dead = report.dead + report.passed;
  const bool mostly_dead = dead >= kDeadEntriesBeforeTidying && dead >= 4 * report.shown;
  const uint64_t cost = report.switches + (mostly_dead ? kSwitchesPerDeadEntry * dead : 0);
  if (cost > 0 && !awaited &&
      range_costs_.add(cost, flush_bytes_.load(std::memory_order_relaxed),
                       merge_bytes_written_.load(std::memory_order_relaxed),
                       table_bytes_.load(std::memory_order_relaxed))) {
    schedule_tidying();
  }
  if (report.runs > 1) note_runs_scanned(report.runs - 1);
}

void Engine::schedule_tidying() {
  {
    const std::lock_guard lock(background_mutex_);
    if (std::exchange(tidying_scheduled_, true)) return;
  }
  submit(Lane::kMaintenance, std::chrono::milliseconds::zero(), [this] {
    // What ranges pay for may be in it.
    rotate_memtable(entries_worth_tidying(*versions_.current()));
    const bool flush_first = immutable_count_.load() > 0;
    tidy_flushed_ = flush_first;
    {
      const std::lock_guard lock(background_mutex_);
      tidying_scheduled_ = false;
    }
    if (flush_first) {
      schedule_flush();
    } else {
      tidying_.begin(Tidying::Reason::kRanges);
      schedule_merge();
    }
  });
}

// For merges that are to have what is in the memtable: so many entries at least, or a deleted
// range, behind which there may be any number.
bool Engine::rotate_memtable(uint64_t least_entries) {
  const std::lock_guard lock(commit_mutex_);
  // What a log that failed never made visible can't be flushed.
  if (failed_.load()) return false;
  const bool deletes_ranges = !active_->range_tombstones().empty();
  if (active_->entry_count() < least_entries && !deletes_ranges) return false;
  // Writers may be slowed, but must not have to stop for this.
  if (immutable_count_.load() + 1 >= kMaximumImmutableMemtables) return false;
  const Status replaced = replace_active(log_->end(), 0, 0, true);
  if (!replaced.ok()) log(LogLevel::kWarning, replaced.to_string());
  return replaced.ok();
}

}  // namespace ashlar
