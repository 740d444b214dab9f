#include "db/background/compaction_triggers.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/best_effort.h"
#include "db/log/ballast_plan.h"
#include "read/entry_estimate.h"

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
// Short scans over many tombstones add up, but are weighed against the bytes of a compaction.
constexpr uint64_t kDeadEntriesPerSwitch = 32;
// Ranges pay about a microsecond for each run that they have to look into; runs that cost them this
// many times that, after the first, are distributed early.
constexpr uint64_t kRunsScannedBeforeDistribution = 10'000;

uint64_t entries_worth_tidying(const Version& version) {
  return std::clamp(table_entries_of(version) / kShareWorthTidying, kLeastEntriesWorthTidying,
                    kEntriesWorthTidying);
}

}  // namespace

CompactionTriggers::CompactionTriggers(const Parts& parts)
    : context_(parts.context),
      counters_(parts.counters),
      health_(parts.health),
      tasks_(parts.tasks),
      pools_(parts.pools),
      versions_(parts.versions),
      views_(parts.views),
      memory_(parts.memory),
      memtables_(parts.memtables),
      commits_(parts.commits),
      jobs_(parts.jobs),
      scheduler_(parts.scheduler),
      log_maintenance_(parts.log_maintenance),
      reclaimer_(parts.reclaimer),
      shedder_(parts.shedder),
      scan_listener_([this](const UserCursor::Report& report) {
        // Cursors end in destructors; the next one asks again.
        best_effort([&] { note_scan(report); });
      }) {}

void CompactionTriggers::schedule_idle_check() {
  if (!idle_check_.claim()) return;
  counters_.commits_at_idle_check = counters_.commits.load();
  idle_check_.submit(kIdleTime);
}

// Goes on only while commits come, so that an idle database does not wake up.
void CompactionTriggers::check_idle() {
  bool is_idle = counters_.nobody_writes();
  // What waits to be flushed belongs to what is merged: the last flush looks again.
  if (is_idle && scheduler_.run_after_flushes(&idle_check_)) return;
  idle_check_.finish();
  // A commit in between found the check still scheduled.
  is_idle = is_idle && counters_.nobody_writes();
  memory_.collect_retired();
  if (!is_idle) {
    memory_.lend_memtable_memory(1);
    schedule_idle_check();
    return;
  }
  commits_.mark_last_deletions();
  if ((jobs_.merges_runs_when_idle() || outdates_tables() || shedder_.flush_pays_at_rest()) &&
      commits_.rotate_memtable(1)) {
    if (idle_check_.claim()) {
      scheduler_.flush_then(&idle_check_);
    } else {
      scheduler_.schedule_flush();
    }
    return;
  }
  range_costs_.forget_merges();
  jobs_.drop_unneeded_values();
  pools_.budget.spare_memory().drop();
  memtables_.drop_next_memtable();
  memory_.lend_memtable_memory(0);
  // The pooled memory of a replaced memtable can be many times a small database's data.
  const bool is_small = stored_bytes_of(*views_.current()) < kSmallDatabaseBytes;
  if (is_small) pools_.memtable_memory.trim(0);
  log_maintenance_.drop_unused_segments();  // may replace the empty memtable, from that pool
  if (is_small) {
    pools_.memtable_memory.trim(0);
    memory_.update_cache_capacity();
  }
  scheduler_.schedule_settling(false);
}

// Whether the memtable deletes or replaces a good part of what tables have, whose room would not be
// given back as long as nobody writes. Not in a small database, in which a few keys that are set
// now and then would have everything written anew each time.
bool CompactionTriggers::outdates_tables() const {
  constexpr uint64_t kLeastBytes = 1 << 20;
  constexpr uint64_t kShare = 4;
  constexpr std::size_t kRangesLookedAt = 64;
  const std::shared_ptr<const ReadView> view = views_.current();
  uint64_t entries = 0;
  uint64_t bytes = 0;
  for (const auto& table : view->version->all_tables()) {
    entries += table->summary.entry_count;
    bytes += table->summary.file_bytes;
  }
  for (const auto& [number, file] : view->version->value_files) bytes += file->summary.file_bytes;
  if (entries == 0 || bytes < kLeastBytes) return false;
  if (view->active->has_deletes() && has_deleted_values(*view->version, jobs_.picker_state()))
    return true;
  uint64_t outdated = view->active->entry_count();
  std::size_t ranges = 0;
  for (const auto& layer : view->active->range_tombstones().layers()) {
    for (const RangeTombstoneView& tombstone : layer->all()) {
      if (outdated >= entries / kShare || ++ranges > kRangesLookedAt) return true;
      outdated += estimate_entries_in(*view, tombstone.from, tombstone.to).value_or(0);
    }
  }
  return outdated >= (entries + kShare - 1) / kShare;
}

// Entries expire although nobody writes.
void CompactionTriggers::schedule_expiry_check() {
  const uint64_t next = next_expiry_ms(*versions_.current());
  if (next == 0 || !expiry_check_.claim()) return;
  const uint64_t now = context_.clock.settled_ms();
  // What has expired and is still there wasn't worth a merge.
  const uint64_t wait = next > now
                            ? std::clamp(next - now, kShortestExpiryWaitMs, kLongestExpiryWaitMs)
                            : kLongestExpiryWaitMs;
  expiry_check_.submit(std::chrono::milliseconds(wait));
}

void CompactionTriggers::check_expiry() {
  // A few that expire are no reason to merge all that writers leave.
  if (has_expired_garbage(*versions_.current(), context_.clock.settled_ms())) {
    scheduler_.tidy(Tidying::Reason::kGarbage);
    reclaimer_.schedule_check();  // the merges may not find space
  } else {
    schedule_expiry_check();
  }
}

void CompactionTriggers::note_scan(const UserCursor::Report& report) {
  const uint64_t dead = report.dead + report.passed;
  const bool mostly_dead = dead >= kDeadEntriesBeforeTidying && dead >= 4 * report.shown;
  const uint64_t cost = report.switches + (mostly_dead ? kSwitchesPerDeadEntry * dead
                                                       : (dead - std::min(dead, report.shown)) /
                                                             kDeadEntriesPerSwitch);
  const uint64_t further_runs = std::max<uint64_t>(report.runs, 1) - 1;
  LeaseSlot* const slot = context_.hosting.lease_slot;
  if (slot == nullptr) return note_scan_costs(cost, further_runs);
  slot->scan_cost.fetch_add(cost, std::memory_order_relaxed);
  slot->further_runs.fetch_add(further_runs, std::memory_order_relaxed);
}

void CompactionTriggers::note_scan_costs(uint64_t cost, uint64_t further_runs) {
  if (context_.options.read_only || health_.is_deferred() || health_.has_failed()) return;
  // While a merge runs, nobody knows yet what it cost or what it leaves.
  const bool awaited = counters_.merge_running.load(std::memory_order_relaxed) ||
                       scheduler_.is_tidying() || scheduler_.tidying_awaits_flush();
  if (cost > 0 && !awaited &&
      range_costs_.add(cost, counters_.flush_bytes.load(std::memory_order_relaxed),
                       counters_.merge_bytes_written.load(std::memory_order_relaxed),
                       views_.table_bytes())) {
    tidying_.schedule();
  }
  if (further_runs > 0) note_runs_scanned(further_runs);
}

void CompactionTriggers::note_runs_scanned(uint64_t count) {
  if (runs_scanned_.fetch_add(count, std::memory_order_relaxed) < kRunsScannedBeforeDistribution) {
    return;
  }
  runs_scanned_.store(0, std::memory_order_relaxed);
  bool written = false;
  {
    const Locked lock(mutex_);
    // The last memtable's run would be left behind, and what has begun distributes them.
    if (tidying_.is_scheduled() || scheduler_.is_tidying()) return;
    if (scheduler_.tidying_awaits_flush() && views_.immutable_count() <= 1) return;
    // So would be what waits to be flushed, and merging would slow that down. Beside writers there
    // is always more of it.
    const uint64_t commits = counters_.commits.load();
    written = std::exchange(commits_at_scan_check_, commits) != commits;
    scan_checks_beside_writers_ = written ? scan_checks_beside_writers_ + 1 : 0;
    scheduler_.set_scans_meet_writers(written);
    if ((written || views_.immutable_count() > 0) && scan_checks_beside_writers_ < 2) return;
  }
  if (written) {
    scheduler_.ask_for_distribution();
    scheduler_.schedule_merge();
  } else {
    tasks_.submit(Lane::kMaintenance, {}, [this] { distribute_with_memtable(); });
  }
}

void CompactionTriggers::distribute_with_memtable() {
  const bool flush_first = commits_.rotate_memtable(1);
  // Only now: merges may be looked for at any time.
  scheduler_.ask_for_distribution();
  if (flush_first) {
    scheduler_.schedule_flush();
  } else {
    scheduler_.schedule_merge();
  }
}

void CompactionTriggers::tidy_for_ranges() {
  // What ranges pay for may be in it.
  commits_.rotate_memtable(entries_worth_tidying(*versions_.current()));
  scheduler_.tidy_for_ranges();
  tidying_.finish();
}

}  // namespace ashlar
