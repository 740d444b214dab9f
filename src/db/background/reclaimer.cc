#include "db/background/reclaimer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "read/entry_estimate.h"

namespace ashlar {
namespace {

constexpr std::chrono::seconds kReclaimInterval{5};
// The load is light below 4 MiB a second. Each commit and each deletion counts as 64 bytes more.
constexpr uint64_t kLightLoadBytes = kReclaimInterval.count() * (uint64_t{4} << 20);
constexpr uint64_t kLoadBytesPerOperation = 64;
// A WAL that grows by less between two checks needs no spare segments.
constexpr uint64_t kSlowLogBytes = uint64_t{4} << 20;

// The share of a file that has to be garbage for a purge.
constexpr double kUsualPurgeShare = 0.25;
constexpr double kPurgeShareWhenFull = 0.01;
constexpr double kNoPurgeShare = 2;
constexpr uint64_t kMinimumReclaimedBytes = uint64_t{4} << 20;
// A memtable is not flushed early for less than this fraction of all data.
constexpr uint64_t kEarlyFlushShare = 64;
// A survey that finds nothing is followed by a pause so many times as long.
constexpr uint64_t kFruitlessSurveyPause = 50;
// The pause ends early once this fraction of the entries has been deleted.
constexpr uint64_t kDeletedShareEndingPause = 8;

bool has_tombstones(const ReadView& view) {
  const auto in_memtable = [](const auto& memtable) {
    return memtable->has_deletes() || !memtable->range_tombstones().empty();
  };
  const auto in_table = [](const auto& table) {
    return table->summary.tombstone_count + table->summary.range_tombstone_count > 0;
  };
  return std::ranges::any_of(view.memtables(), in_memtable) ||
         std::ranges::any_of(view.version->all_tables(), in_table);
}

bool has_fragment_after(const Version& version, SequenceNumber horizon) {
  return std::ranges::any_of(version.partitions, [&](const auto& partition) {
    return !partition->fragments.empty() &&
           partition->fragments.front()->summary.largest_sequence > horizon;
  });
}

bool expires_between(const Version& version, uint64_t after_ms, uint64_t until_ms) {
  return std::ranges::any_of(version.all_tables(), [&](const auto& table) {
    const TableSummary& summary = table->summary;
    return summary.expiring_count > 0 && summary.latest_expiry_ms > after_ms &&
           summary.earliest_expiry_ms <= until_ms;
  });
}

}  // namespace

// Answers the requests that were made before it, also if memory runs out.
class Reclaimer::Answer {
 public:
  explicit Answer(Reclaimer& reclaimer) : reclaimer_(reclaimer) {
    const Locked lock(reclaimer_.mutex_);
    requests_ = reclaimer_.requests_;
  }
  ~Answer() {
    const Locked lock(reclaimer_.mutex_);
    reclaimer_.answered_ = requests_;
    reclaimer_.changed_.notify_all();
  }
  Answer(const Answer&) = delete;
  Answer& operator=(const Answer&) = delete;

 private:
  Reclaimer& reclaimer_;
  uint64_t requests_ = 0;
};

void Reclaimer::start() {
  if (has_tombstones(*parts_.views.current())) recovered_deletion_ = parts_.views.visible();
  log_end_ = parts_.log.writer()->end();
  schedule_check();
}

void Reclaimer::schedule_check() noexcept {
  check_.try_schedule(kReclaimInterval);
}

bool Reclaimer::wait_for_space(const std::function<bool()>& gives_up) {
  if (parts_.health.is_deferred()) return false;  // [ENG-10]
  uint64_t request = 0;
  {
    const Locked lock(mutex_);
    request = ++requests_;
  }
  urgent_.schedule();
  const Locked lock(mutex_);
  parts_.tasks.wait(mutex_, changed_, [&]() ASHLAR_REQUIRES(mutex_) {
    return std::max(served_, answered_) >= request || parts_.context.stopping.load() || gives_up();
  });
  return served_ >= request;
}

void Reclaimer::wake() noexcept {
  const Locked lock(mutex_);
  changed_.notify_all();
}

void Reclaimer::note_progress() {
  const Locked lock(mutex_);
  served_ = requests_;
  changed_.notify_all();
}

bool Reclaimer::is_awaited() const {
  const Locked lock(mutex_);
  return requests_ > std::max(served_, answered_);
}

void Reclaimer::answer_waiters() {
  const Answer answer(*this);
  if (parts_.health.has_failed()) return;
  reclaim(true);
  schedule_check();
}

void Reclaimer::check() {
  if (parts_.health.has_failed()) return;
  const bool is_light = measure_light_load();
  const bool is_full = parts_.health.is_out_of_space() && !parts_.log.writer()->has_room_for_sets();
  peak_bytes_ = std::max(peak_bytes_, stored_bytes_of(*parts_.views.current()));
  has_work_left_ = is_full || !is_light;
  if (is_full) parts_.log.drop_backlog();
  if (parts_.counters.last_range_deletion.load() > surveyed_.horizon) {
    PurgePass pass = new_pass(is_full);
    pass.drop_deleted_tables();
    finish(pass);
  }
  if (is_full || is_light) {
    reclaim(is_full);
    shrink_after_large_deletion();
    flush_deleted_data();
  }
  if (has_work_left_ || last_deletion() > surveyed_.horizon) schedule_check();
}

// Looks at the commits since the last call.
bool Reclaimer::measure_light_load() {
  const Counters& counters = parts_.counters;
  const uint64_t operations = counters.commits.load() + counters.deleting_operations.load();
  const uint64_t load = counters.user_bytes.load() + kLoadBytesPerOperation * operations;
  const uint64_t log_end = parts_.log.writer()->end();
  if (log_end - std::exchange(log_end_, log_end) < kSlowLogBytes)
    parts_.log.writer()->drop_spares();
  return load - std::exchange(load_bytes_, load) < kLightLoadBytes;
}

PurgePass Reclaimer::new_pass(bool is_full) {
  const uint64_t flushes = parts_.counters.flushes.load();
  return PurgePass({parts_.context, parts_.versions, parts_.memory, *parts_.log.writer(),
                    parts_.jobs, parts_.scheduler},
                   {.least_share = [=, this] { return least_share(is_full, flushes); },
                    .least_bytes = is_full ? 0 : static_cast<double>(least_bytes()),
                    .on_progress = [this] { note_progress(); }});
}

// For a pass that began when `first_flush` flushes were done.
double Reclaimer::least_share(bool is_full, uint64_t first_flush) const {
  if (parts_.context.stopping.load()) return kNoPurgeShare;
  if (is_full && is_awaited()) return kPurgeShareWhenFull;
  // Writers are back, and compactions need this thread.
  const auto runs = static_cast<uint64_t>(parts_.plan.runs_before_distribution);
  if (parts_.counters.flushes.load() - first_flush >= runs) return kNoPurgeShare;
  if (!is_full) return kUsualPurgeShare;
  const uint64_t ballast = parts_.log_maintenance.ballast_plan().file_bytes(0);
  const bool has_room = parts_.log.writer()->room_bytes() / 2 > ballast + parts_.plan.segment_bytes;
  return has_room ? kUsualPurgeShare : kPurgeShareWhenFull;
}

uint64_t Reclaimer::least_bytes() const {
  return std::min<uint64_t>(kMinimumReclaimedBytes, parts_.plan.memtable_bytes);
}

SequenceNumber Reclaimer::last_deletion() const {
  return std::max({recovered_deletion_, parts_.counters.last_deletion.load(),
                   parts_.counters.last_range_deletion.load()});
}

// Overwritten values count too where compactions may lack the space to drop them.
bool Reclaimer::has_new_garbage(const Survey& last, const Survey& now, bool is_full) const {
  if (now.horizon > last.horizon && (is_full || last_deletion() > last.horizon)) return true;
  const bool is_tight =
      is_full || parts_.log.writer()->room_bytes() / 2 < stored_bytes_of(*parts_.views.current());
  if (is_tight && now.flushes > last.flushes) return true;
  return expires_between(*parts_.versions.current(), last.now_ms, now.now_ms);
}

void Reclaimer::reclaim(bool is_full) {
  const Survey now{parts_.jobs.horizon(), parts_.jobs.picker_state().now_ms,
                   parts_.counters.flushes.load()};
  Survey& last = is_full ? surveyed_when_full_ : surveyed_;
  if (!has_new_garbage(last, now, is_full)) return;
  const uint64_t deletions = parts_.counters.deleting_operations.load();
  if (!is_full && parts_.context.env.monotonic_ns() < next_survey_ns_ &&
      deletions <= next_survey_deletions_) {
    has_work_left_ = true;
    return;
  }
  peak_bytes_ = std::max(peak_bytes_, stored_bytes_of(*parts_.views.current()));
  PurgePass pass = new_pass(is_full);
  pass.drop_deleted_tables();
  pass.purge_tables();
  pass.empty_value_files();
  finish(pass);
  // A purge turns the tombstones above it into garbage, so another pass follows.
  if (pass.has_purged() || pass.error().is(StatusCode::kNoSpace)) return;
  // What a snapshot has held back is tried again [PURGE-3].
  const bool is_held_back = !is_full && has_fragment_after(*parts_.versions.current(), now.horizon);
  has_work_left_ = has_work_left_ || is_held_back;
  if (!is_held_back) last = now;
  if (is_full) return;
  next_survey_ns_ = parts_.context.env.monotonic_ns() + kFruitlessSurveyPause * pass.survey_ns();
  next_survey_deletions_ =
      deletions + table_entries_of(*parts_.versions.current()) / kDeletedShareEndingPause;
}

void Reclaimer::finish(const PurgePass& pass) {
  if (parts_.context.stopping.load()) return;
  if (pass.error().is(StatusCode::kNoSpace)) {
    parts_.log.writer()->rest();  // a smaller ring may make the difference
    has_work_left_ = true;
  } else if (!pass.error().ok()) {
    parts_.health.tell_of_given_up("a purge", pass.error());
    parts_.damage.watch_damage();
  }
  if (!pass.has_purged()) return;
  has_work_left_ = true;
  static_cast<void>(parts_.log.writer()->restore_ballast());  // it shrinks with the data
  parts_.scheduler.schedule_merge();
}

// Deleted data that were never flushed hold space in the WAL, and in the files of huge values.
void Reclaimer::flush_deleted_data() {
  const Liveness liveness = parts_.jobs.liveness_at(parts_.jobs.horizon());
  const bool has_changed =
      std::exchange(surveyed_memtables_, liveness.horizon()) < liveness.horizon();
  if (has_changed || liveness.now_ms() >= memtable_expiry_ms_) {
    const uint64_t least =
        std::max<uint64_t>({least_bytes(), liveness.memtables().front()->used_bytes() / 4,
                            stored_bytes_of(*parts_.views.current()) / kEarlyFlushShare});
    const MemtableGarbage garbage = survey_memtables(liveness);
    const bool will_pay = garbage.bytes + garbage.expiring_bytes >= least;
    memtable_expiry_ms_ = will_pay ? garbage.next_expiry_ms : UINT64_MAX;
    if (garbage.bytes >= least) {
      parts_.commits.rotate_memtable(1);
      parts_.scheduler.schedule_flush();
      memtable_expiry_ms_ = 0;
    }
  }
  has_work_left_ = has_work_left_ || memtable_expiry_ms_ != UINT64_MAX;
}

// Once half of the data is gone, the WAL and the tombstones are much of what is left.
void Reclaimer::shrink_after_large_deletion() {
  if (std::exchange(wants_tidying_, false)) parts_.scheduler.tidy(Tidying::Reason::kGarbage);
  const uint64_t stored = stored_bytes_of(*parts_.views.current());
  if (stored > peak_bytes_ / 2 || peak_bytes_ - stored < 2 * least_bytes()) return;
  peak_bytes_ = stored;
  parts_.log_maintenance.leave_long_segments();
  parts_.commits.rotate_memtable(1);
  parts_.scheduler.schedule_flush();
  wants_tidying_ = has_work_left_ = true;
}

}  // namespace ashlar
