// Flushes, merges, writing out the log.
#include <algorithm>
#include <new>
#include <utility>

#include "base/limits.h"
#include "base/try.h"
#include "compaction/flush_job.h"
#include "db/engine.h"
#include "read/late_marks.h"

namespace ashlar {
namespace {

// A failed job, on a full disk say, is tried again after this time.
constexpr std::chrono::milliseconds kRetryDelay{500};
// What is damaged is read again, as the device may have had a bad moment: after kRetryDelay, then
// after twice as long each time, up to an hour.
constexpr int kMostDoublings = 13;
constexpr std::chrono::milliseconds kNow{0};
constexpr std::chrono::microseconds kShortWhile{20};
// After this time readers that were inside are looked for again.
constexpr std::chrono::milliseconds kCollectionDelay{100};
// Flushes that follow each other, or the opening, within this time have no time for huge pages,
// which take seven times as long to fill (docs/decisions/0012-small-pages-in-a-hurry.md).
constexpr uint64_t kHurriedFlushes = 2'000'000'000;  // ns

class MergeRunning {
 public:
  explicit MergeRunning(std::atomic<bool>* flag) : flag_(flag) { flag_->store(true); }
  ~MergeRunning() { flag_->store(false); }
  MergeRunning(const MergeRunning&) = delete;
  MergeRunning& operator=(const MergeRunning&) = delete;

 private:
  std::atomic<bool>* const flag_;
};

// Gives up what is left of a merge when a part of it fails, or memory runs out: each part relies on
// the one before it.
class PartsInOrder {
 public:
  explicit PartsInOrder(MergeParts* parts) : parts_(parts) {}
  ~PartsInOrder() {
    if (parts_ != nullptr) parts_->give_up();
  }
  PartsInOrder(const PartsInOrder&) = delete;
  PartsInOrder& operator=(const PartsInOrder&) = delete;

  // This part is done.
  void go_on() { parts_ = nullptr; }

 private:
  MergeParts* parts_;
};

// [ENG-7] What the log has set aside, as long as this lives.
class BorrowedBallast {
 public:
  explicit BorrowedBallast(LogWriter* log) : log_(log->lend_ballast() ? log : nullptr) {}
  ~BorrowedBallast() {
    if (log_ != nullptr) log_->take_back_ballast();
  }
  BorrowedBallast(const BorrowedBallast&) = delete;
  BorrowedBallast& operator=(const BorrowedBallast&) = delete;

  bool is_there() const { return log_ != nullptr; }

 private:
  LogWriter* const log_;
};

class FlushRunning {
 public:
  FlushRunning(std::atomic<uint64_t>* flag, uint64_t bytes) : flag_(flag) { flag_->store(bytes); }
  ~FlushRunning() { flag_->store(0); }
  FlushRunning(const FlushRunning&) = delete;
  FlushRunning& operator=(const FlushRunning&) = delete;

 private:
  std::atomic<uint64_t>* const flag_;
};

}  // namespace

// --- What readers see ------------------------------------------------------------------------

std::shared_ptr<ReadView> Engine::new_view(const ReadView& like) {
  return {new ReadView(like), [this](ReadView* view) {
            if (old_views_.add(view) && !stopping_.load()) schedule_collection(kNow);
          }};
}

void Engine::publish_view(std::shared_ptr<const ReadView> view) {
  retired_.reserve();
  std::function<void()> free_old;
  if (view_owner_) free_old = [old = view_owner_]() mutable { old.reset(); };
  immutable_count_.store(view->immutables.size(), std::memory_order_release);
  table_bytes_.store(view->version->table_bytes(), std::memory_order_relaxed);
  view_.store(view.get(), std::memory_order_seq_cst);
  view_owner_ = std::move(view);
  // [EPOCH-1] Readers that still look at the old view keep it alive.
  if (free_old) retired_.retire(std::move(free_old));
}

void Engine::publish_version(std::shared_ptr<const Version> version) {
  {
    const std::lock_guard lock(view_mutex_);
    const auto flushed = std::exchange(flushed_memtable_, nullptr);
    auto next = new_view(*view_owner_);
    next->version = std::move(version);
    // [VIEW-1] The memtable that a flush wrote leaves with the version that has its tables.
    if (flushed) std::erase(next->immutables, flushed);
    publish_view(std::move(next));
  }
}

void Engine::collect_retired() {
  bool readers_are_left = false;
  {
    const OldViews::FreedHere here;
    source_pool_.free(view_.load(std::memory_order_seq_cst));
    readers_are_left = retired_.collect() > 0;
  }
  old_views_.free();
  update_cache_capacity();
  if (readers_are_left) schedule_collection(kCollectionDelay);
}

// Not left to collect_retired(): its lane may be busy for as long as writers take to fill a dozen.
void Engine::free_flushed_memtables() {
  source_pool_.free(view_.load(std::memory_order_seq_cst));
  retired_.collect();
  old_views_.free_memtables();
}

void Engine::schedule_collection(std::chrono::milliseconds delay) {
  if (collection_scheduled_.exchange(true)) return;
  try {
    submit(Lane::kMaintenance, delay, [this] {
      collection_scheduled_.store(false);
      collect_retired();
      release_excess_images();
      load_images_into_freed_room();
    });
  } catch (const std::bad_alloc&) {
    collection_scheduled_.store(false);
  } catch (const std::system_error&) {  // no thread
    collection_scheduled_.store(false);
  }
}

// --- Submitting ------------------------------------------------------------------------------

void Engine::submit(Lane lane, std::chrono::milliseconds delay, std::function<void()> task) {
  try {
    auto guarded = [this, task = std::move(task)] { run_guarded(task); };
    if (delay.count() == 0) {
      executor_->submit(lane, std::move(guarded));
    } else {
      executor_->submit_after(lane, delay, std::move(guarded));
    }
  } catch (const std::bad_alloc&) {
    note_out_of_memory();
    throw;
  }
}

// On these threads there is nobody above who could be told otherwise.
void Engine::run_guarded(const std::function<void()>& task) noexcept {
  try {
    task();
  } catch (const std::bad_alloc&) {
    note_out_of_memory();
    try {
      executor_->submit_after(Lane::kFlush, kRetryDelay, [this] {
        run_guarded([this] {
          schedule_flush();
          schedule_merge();
        });
      });
    } catch (const std::bad_alloc&) {  // the next write or call that waits begins again
    }
  }
}

// Nothing counts as scheduled any more, so that whoever needs the work has it done.
void Engine::note_out_of_memory() noexcept {
  {
    const std::lock_guard lock(background_mutex_);
    if (!spare_memory_error_.ok()) memory_error_ = std::move(spare_memory_error_);
    ++flush_results_.failures;
    ++merge_results_.failures;
    flush_scheduled_ = false;
    merge_scheduled_ = false;
    idle_check_scheduled_ = false;
    idle_check_awaits_flushes_ = false;
    expiry_check_scheduled_ = false;
    tidying_scheduled_ = false;
  }
  log_write_scheduled_.store(false, std::memory_order_relaxed);
  making_log_files_.store(false, std::memory_order_relaxed);
  flush_retry_scheduled_.store(false, std::memory_order_relaxed);
  merge_retry_scheduled_.store(false, std::memory_order_relaxed);
  damage_retry_scheduled_.store(false, std::memory_order_relaxed);
  background_changed_.notify_all();
}

// What was made ahead is kept for the next time.
void Engine::forget_out_of_memory() {
  if (!memory_error_.ok()) spare_memory_error_ = std::exchange(memory_error_, Status());
}

// --- Log -------------------------------------------------------------------------------------

void Engine::schedule_log_write(bool urgent) {
  const auto write = [this](LogWriter::Reach reach) {
    work_ahead_of_writers();  // who go on while this thread waits for the disk
    if (const Status written = log_->write_out(reach); !written.ok()) note_write_failure(written);
    schedule_log_files();  // the reserve, or what there was no room for before
    update_debt();
    work_ahead_of_writers();
  };
  if (urgent) {
    submit(Lane::kLog, kNow, [write] { write(LogWriter::Reach::kSegments); });
  } else if (!log_write_scheduled_.exchange(true)) {
    submit(Lane::kLog, std::chrono::milliseconds(kLogFlushMilliseconds), [this, write] {
      // Before the end of the log is looked at: whoever finds it true is behind that.
      log_write_scheduled_.exchange(false);
      write(LogWriter::Reach::kStableStorage);
    });
    schedule_idle_check();
  }
}

// Each waits for the disk a few times, and while that is busy with merges, writers would have
// filled the log's ring before the thread that empties it came back.
void Engine::schedule_log_files() {
  if (!log_->wants_files() || making_log_files_.exchange(true)) return;
  submit(Lane::kLogFiles, kNow, [this] {
    making_log_files_.store(false);
    if (const Status made = log_->make_files(); !made.ok()) note_write_failure(made);
  });
}

// Once, however often it has failed since.
void Engine::retry_later(std::atomic<bool>* scheduled, Lane lane, std::chrono::milliseconds delay,
                         std::function<void()> retry) {
  if (scheduled->exchange(true)) return;
  submit(lane, delay, [scheduled, retry = std::move(retry)] {
    scheduled->store(false);
    retry();
  });
}

// --- Flush -----------------------------------------------------------------------------------

void Engine::schedule_flush() {
  if (options_.read_only) return;
  update_debt();
  {
    const std::lock_guard lock(background_mutex_);
    if (std::exchange(flush_scheduled_, true)) return;
  }
  submit(Lane::kFlush, kNow, [this] { run_flushes(); });
}

void Engine::run_flushes() {
  Status status;
  while (status.ok() && !stopping_.load()) {
    std::shared_ptr<Memtable> oldest;
    uint64_t log_start = 0;
    {
      const std::lock_guard lock(view_mutex_);
      const auto& immutables = view_owner_->immutables;
      if (immutables.empty()) break;
      oldest = immutables.back();
      log_start = immutables.size() > 1 ? immutables[immutables.size() - 2]->log_position()
                                        : view_owner_->active->log_position();
    }
    status = run_with_ballast([&] { return flush_oldest(oldest, log_start); });
    oldest.reset();
    free_flushed_memtables();
    note_result(&flush_results_, "flush", status);
    update_debt();
    // Under full load there is no last one.
    if (status.ok() && immutable_count_.load() > 0) schedule_merge();
  }
  bool begins_merging = false;
  bool looks_whether_idle = false;
  {
    const std::lock_guard lock(background_mutex_);
    flush_scheduled_ = false;
    looks_whether_idle = status.ok() && std::exchange(idle_check_awaits_flushes_, false);
    // A memtable that is full since then may be the one that was meant.
    if (status.ok() && immutable_count_.load() == 0 && tidy_flushed_.exchange(false)) {
      tidying_.begin(Tidying::Reason::kRanges);
    }
    // At once, so that nobody who waits for both finds neither.
    if (status.ok()) begins_merging = ask_for_merge();
  }
  background_changed_.notify_all();
  if (looks_whether_idle) submit(Lane::kMaintenance, kNow, [this] { check_idle(); });
  if (!status.ok()) {
    // What a log that has failed did not make durable can never be flushed.
    if (stopping_.load() || (failed_.load() && status.is(StatusCode::kReadOnly))) return;
    retry_later(&flush_retry_scheduled_, Lane::kFlush, kRetryDelay, [this] { schedule_flush(); });
    return;
  }
  if (begins_merging) submit(Lane::kCompaction, kNow, [this] { run_merges(); });
  if (immutable_count_.load() > 0) schedule_flush();
}

Status Engine::flush_oldest(const std::shared_ptr<Memtable>& memtable, uint64_t log_start) {
  const uint64_t start = env_.monotonic_ns();
  // Everything in it must be visible, so that no later snapshot can fall between its versions. And
  // what only the ring holds would be lost to the archive by a crash [ARCHIVE-1]: once it is in
  // tables, nobody reads it there.
  if (archive_ || visible_.load() < memtable->largest_sequence()) ASHLAR_TRY(sync());
  // A merge would work on partitions that this flush changes: it settles between them only while
  // none runs, and, so that merges get their turn, not while runs wait for one.
  std::unique_lock tree(tree_mutex_, std::defer_lock);
  // Who only looks whether there is something to merge is done with the tree in a moment.
  const bool may_settle = versions_.current()->runs.empty();
  while (may_settle && !tree.try_lock() && !merge_running_.load()) env_.sleep(kShortWhile);
  FlushRequest request;
  request.memtable = memtable;
  request.log_start = log_start;
  request.log_synced = std::min(log_->durable(), log_start);
  request.last_sequence = memtable->largest_sequence();
  request.log = log_.get();
  request.may_settle = tree.owns_lock();
  // Writers wait, or nearly.
  const bool in_a_hurry = start - flush_started_ns_.exchange(start) < kHurriedFlushes;
  const FlushRunning running(&flushing_bytes_, memtable->used_bytes());
  request.image_pages = in_a_hurry ? PageSize::kQuick : PageSize::kHuge;
  JobReport report;
  // Without it the flush would be the last to hold the files that a merge gives up meanwhile, and
  // writers would wait while it removes them. A view leaves that to another lane.
  std::shared_ptr<const ReadView> view;
  {
    const std::lock_guard lock(view_mutex_);
    flushed_memtable_.reset();
    view = view_owner_;
  }
  JobContext context = *jobs_;
  context.publish = [this, &memtable](std::shared_ptr<const Version> version) {
    {
      const std::lock_guard lock(view_mutex_);
      flushed_memtable_ = memtable;
    }
    publish_version(std::move(version));
    // For writers that wait until there is room for their memtable.
    { const std::lock_guard lock(background_mutex_); }
    background_changed_.notify_all();
    // A merge may have left hundreds of files to be removed: writers would wait for it.
    schedule_collection(kNow);
  };
  ASHLAR_TRY(flush_memtable(context, request, &report));
  view.reset();
  if (tree.owns_lock()) tree.unlock();
  flushes_settle_.store(report.settled, std::memory_order_relaxed);
  flushes_share_.store(report.shared_segments > 0, std::memory_order_relaxed);
  log_->use_long_segments(report.shared_segments > 0 && plan_.has_many_segments());

  flushes_.fetch_add(1, std::memory_order_relaxed);
  flush_bytes_.fetch_add(report.bytes_written, std::memory_order_relaxed);
  const uint64_t duration_ns = std::max<uint64_t>(env_.monotonic_ns() - start, 1);
  {
    const std::lock_guard lock(background_mutex_);
    unflushed_value_files_.erase(memtable.get());
    flushed_sequence_ = memtable->largest_sequence();
    flush_bytes_per_second_ = memtable->used_bytes() * 1'000'000'000 / duration_ns;
  }
  drop_unneeded_values();
  tell({.kind = Event::Kind::kFlushFinished,
        .bytes_read = memtable->used_bytes(),
        .bytes_written = report.bytes_written,
        .duration_us = duration_ns / 1000,
        .message = {}});
  // [FLUSH-1] What can't be archived or removed is kept, and tried again behind the next flush.
  if (const Status released = release_log(log_start); !released.ok()) {
    log(LogLevel::kError, "the log is kept: " + released.to_string());
  }
  return {};
}

// --- Merge -----------------------------------------------------------------------------------

void Engine::schedule_merge() {
  if (options_.read_only) return;
  {
    const std::lock_guard lock(background_mutex_);
    if (!ask_for_merge()) return;
  }
  submit(Lane::kCompaction, kNow, [this] { run_merges(); });
}

// Whether run_merges() has to be submitted: it is not yet. Under background_mutex_.
bool Engine::ask_for_merge() {
  ++merge_requests_;
  return !std::exchange(merge_scheduled_, true);
}

// Whatever can be merged, not only what is due: all of it, or for as long as nobody writes.
void Engine::schedule_settling(bool beside_writers) {
  {
    const std::lock_guard lock(background_mutex_);
    (beside_writers ? settle_eagerly_ : settle_while_idle_) = true;
    order_values_ = true;
    ++merge_requests_;  // merging that is about to end must not forget it
  }
  schedule_merge();
}

std::optional<MergePlan> Engine::next_merge() {
  if (auto part = merge_parts_.next(versions_.current())) return part;
  auto plan = pick_next_merge();
  if (plan) plan = merge_parts_.begin(std::move(*plan));
  return plan;
}

PickerState Engine::picker_state() const {
  PickerState state;
  state.now_ms = jobs_->now_ms();  // what the merge itself will go by
  state.oldest_snapshot = snapshots_->oldest(env_.monotonic_ns());
  state.runs_before_distribution = plan_.runs_before_distribution;
  state.table_bytes = plan_.table_bytes;
  state.compress_values = options_.compression != Compression::kNone;
  return state;
}

int64_t Engine::flushed_beyond_merged() const {
  return static_cast<int64_t>(flush_bytes_.load() - merge_bytes_written_.load());
}

std::optional<MergePlan> Engine::pick_next_merge() {
  PickerState state = picker_state();
  bool full = false;
  const bool tidying = tidying_.has_begun();  // before the version, which has what it is about
  {
    const std::lock_guard lock(background_mutex_);
    merge_requests_seen_ = merge_requests_;
    // Of what writers leave there is no end.
    if (!nobody_writes()) settle_while_idle_ = false;
    const bool has_time = settle_eagerly_ || settle_while_idle_;
    state.idle = has_time || out_of_space_.load();  // merges make room
    state.may_order_values = has_time && order_values_ && !out_of_space_.load();
    state.saved_bytes = std::max<int64_t>(flushed_beyond_merged() - saved_when_idle_, 0);
    state.ranges_pay = has_time && tidying_.is_for_ranges();
    state.lacks_room = merges_lack_room_ || out_of_space_.load();
    // Unless writers leave more and more, what waits to be flushed belongs to those runs.
    const bool awaits_flush = scan_checks_beside_writers_ == 0 && immutable_count_.load() > 0;
    state.scanned = !awaits_flush && std::exchange(runs_are_scanned_, false);
    // The one before, if there was one, is done with all its parts.
    full_merges_ended_ = full_merges_begun_;
    full = std::exchange(full_merges_begun_, full_merges_wanted_) != full_merges_wanted_;
  }
  background_changed_.notify_all();
  auto version = versions_.current();
  if (full) return plan_full_merge(std::move(version), state);
  if (tidying && !state.idle) return tidying_.pick(version, state);
  auto plan = pick_merge(std::move(version), state);
  if (tidying && !plan) tidying_.give_up();
  return plan;
}

void Engine::run_merges() {
  Status status;
  do {
    status = merge_until_done();
  } while (status.ok() && !stopping_.load() && more_merges_asked_for());
  background_changed_.notify_all();
  if (stopping_.load()) return;
  if (status.ok()) {
    schedule_expiry_check();
    // What the inputs took in memory is free for tables that had to stay on disk.
    submit(Lane::kMaintenance, kNow, [this] { load_images(); });
  } else {
    retry_later(&merge_retry_scheduled_, Lane::kCompaction, kRetryDelay,
                [this] { schedule_merge(); });
  }
}

Status Engine::merge_until_done() {
  while (!stopping_.load()) {
    mark_what_came_late();
    // Held from picking to publishing: the plan speaks of partitions as they are.
    const std::lock_guard tree(tree_mutex_);
    PartsInOrder parts(&merge_parts_);
    auto plan = next_merge();
    if (!plan) break;
    bool met_damage = false;
    const auto run = [&] {
      Status ran = run_one_merge(*plan, &met_damage);
      if (ran.ok() && out_of_space_.load()) {
        // The files that it made room of, before anybody is told that there is room.
        plan->base.reset();
        plan->runs.clear();
        collect_retired();
      }
      return ran;
    };
    const Status status = plan->optional ? run() : run_with_ballast(run);
    if (met_damage && !stopping_.load()) {
      leave_out_damage(*plan, status);
      continue;
    }
    if (plan->optional && !status.ok() && !stopping_.load()) {
      // Nothing else has to wait, and for want of room nobody has to know.
      if (!status.is(StatusCode::kNoSpace)) tell_of_given_up(plan->reason, status);
      const std::lock_guard lock(background_mutex_);
      order_values_ = false;
      tidying_.give_up();
      continue;
    }
    note_result(&merge_results_, "merge", status);
    update_debt();
    if (!status.ok()) {
      const std::lock_guard lock(background_mutex_);
      merge_scheduled_ = false;
      merges_lack_room_ = merges_lack_room_ || status.is(StatusCode::kNoSpace);
      full_merges_begun_ = full_merges_wanted_;  // who wants one is told, and others are due, too
      return status;
    }
    parts.go_on();
  }
  return {};
}

// Flushes and merges leave tables without the marks of what was deleted meanwhile.
void Engine::mark_what_came_late() {
  std::shared_ptr<const Version> version;
  std::vector<std::shared_ptr<const Memtable>> memtables;
  {
    const std::lock_guard lock(view_mutex_);
    version = view_owner_->version;
    memtables.push_back(view_owner_->active);
    const auto& immutables = view_owner_->immutables;
    memtables.insert(memtables.end(), immutables.begin(), immutables.end());
  }
  mark_late(*version, std::move(memtables), stopping_);
}

// The next merge does without the damaged file, whoever asked for this one.
void Engine::leave_out_damage(const MergePlan& plan, const Status& status) {
  tell_of_given_up(plan.reason, status);
  {
    const std::lock_guard lock(background_mutex_);
    full_merges_begun_ = full_merges_ended_;
  }
  update_debt();
  watch_damage();
}

void Engine::watch_damage() {
  const auto delay = kRetryDelay * (1 << std::min(damage_looks_.load(), kMostDoublings));
  retry_later(&damage_retry_scheduled_, Lane::kMaintenance, delay, [this] {
    damage_looks_.fetch_add(1);
    look_at_damage_again();
    if (damage_left().ok()) {
      damage_looks_.store(0);
    } else {
      watch_damage();
    }
    schedule_merge();
  });
}

// What is sound now may be merged.
void Engine::look_at_damage_again() {
  const auto version = versions_.current();
  const auto look = [](const auto& file) {
    if (file->is_damaged() && file->reader->verify({}).ok()) file->note_damage(false);
  };
  for (const auto& table : version->all_tables()) look(table);
  for (const auto& [number, file] : version->value_files) look(file);
}

// Why not everything is merged that could be.
Status Engine::damage_left() const {
  const auto version = versions_.current();
  const auto damage_of = [](const auto& file) {
    return Status::corruption(file.path() +
                              ": is damaged, and was not merged; verify() says where");
  };
  for (const auto& table : version->all_tables()) {
    if (table->is_damaged()) return damage_of(*table);
  }
  for (const auto& [number, file] : version->value_files) {
    if (file->is_damaged()) return damage_of(*file);
  }
  return {};
}

void Engine::tell_of_given_up(std::string_view work, const Status& status) {
  log(LogLevel::kError, std::string(work) + " was given up: " + status.to_string());
  if (status.is(StatusCode::kCorruption)) {
    tell({.kind = Event::Kind::kCorruptionFound, .message = status.message()});
  }
}

// Ends the merging, unless somebody asked for more after the last look at what is due.
bool Engine::more_merges_asked_for() {
  const std::lock_guard lock(background_mutex_);
  if (merge_requests_ != merge_requests_seen_) return true;
  forget_out_of_memory();  // also if there was nothing to merge
  merge_scheduled_ = false;
  merges_lack_room_ = false;
  settle_eagerly_ = settle_while_idle_ = false;
  if (std::exchange(order_values_, false)) saved_when_idle_ = flushed_beyond_merged();
  full_merges_ended_ = full_merges_begun_;
  merge_results_.error = {};  // what failed is not due any more
  return false;
}

Status Engine::run_one_merge(const MergePlan& plan, bool* met_damage) {
  const uint64_t start = env_.monotonic_ns();
  JobReport report;
  Status status;
  {
    const MergeRunning running(&merge_running_);
    JobContext context = *jobs_;
    context.may_keep_image = [this](std::size_t bytes) { return may_keep_merged(bytes); };
    const uint64_t due = flushes_.load() + static_cast<uint64_t>(plan_.runs_before_distribution);
    context.is_in_the_way = [this, due] { return flushes_.load() >= due; };
    const auto reads = [this] { return gets_.total() + ranges_.total(); };
    context.others_have_read = [reads, seen = reads()]() mutable {
      const uint64_t now = reads();
      return std::exchange(seen, now) != now;
    };
    status = run_merge(context, plan, &report);
  }
  *met_damage = report.met_damage;
  merge_bytes_read_.fetch_add(report.bytes_read, std::memory_order_relaxed);
  merge_bytes_written_.fetch_add(report.bytes_written, std::memory_order_relaxed);
  if (!status.ok()) return status;
  merges_.fetch_add(1, std::memory_order_relaxed);
  tell({.kind = Event::Kind::kCompactionFinished,
        .bytes_read = report.bytes_read,
        .bytes_written = report.bytes_written,
        .duration_us = (env_.monotonic_ns() - start) / 1000,
        .message = plan.reason});
  return {};
}

// --- Waiting ---------------------------------------------------------------------------------

// What was committed before the call: others may go on writing, so that there is always another
// memtable.
Status Engine::flush() {
  ASHLAR_TRY(writable());
  SequenceNumber newest = 0;
  {
    std::unique_lock lock(commit_mutex_);
    newest = last_sequence_;
    const std::shared_ptr<const Memtable> last = active_;
    while (active_ == last && !last->empty()) {
      if (immutable_count_.load() < kMaximumImmutableMemtables) {
        ASHLAR_TRY(replace_active(log_->end(), 0, 0, true));
        break;
      }
      ASHLAR_TRY(wait_for_flush(&lock));
    }
  }
  const uint64_t failures = failures_of(flush_results_);
  schedule_flush();
  std::unique_lock lock(background_mutex_);
  const auto flushed = [&] { return flushed_sequence_ >= newest || immutable_count_.load() == 0; };
  const Status waited =
      wait_for_jobs(&lock, flush_results_, failures, [&] { return flushed() || failed_.load(); });
  if (flushed()) return {};
  return failed_.load() ? failure_ : waited;
}

Status Engine::compact() {
  ASHLAR_TRY(flush());
  look_at_damage_again();
  uint64_t wanted = 0;
  const uint64_t failures = failures_of(merge_results_);
  {
    const std::lock_guard lock(background_mutex_);
    wanted = ++full_merges_wanted_;
    ++merge_requests_;  // merging that is about to end must not forget it
  }
  schedule_merge();
  {
    std::unique_lock lock(background_mutex_);
    const auto merged = [&] { return full_merges_ended_ >= wanted || failed_.load(); };
    ASHLAR_TRY(wait_for_jobs(&lock, merge_results_, failures, merged));
  }
  ASHLAR_TRY(writable());
  if (options_.compression != Compression::kNone && !versions_.current()->value_files.empty()) {
    schedule_settling(true);  // large values, a partition at a time
    ASHLAR_TRY(wait_for_merges(2 * versions_.current()->partitions.size() + 1));
  }
  drop_unneeded_values();
  drop_unused_segments();
  ASHLAR_TRY(writable());  // a log that failed ends the wait too
  return damage_left();
}

Status Engine::wait_for_background() {
  ASHLAR_TRY(writable());
  if (immutable_count_.load() > 0 || merges_runs_when_idle()) rotate_memtable(1);
  schedule_flush();
  ASHLAR_TRY(wait_for_merges());
  schedule_settling(true);
  ASHLAR_TRY(wait_for_merges());
  range_costs_.forget_merges();  // whoever waited wanted them
  drop_unused_segments();
  return damage_left();
}

// Until there are none, nor flushes, or `most` were done: beside writers there are always more.
Status Engine::wait_for_merges(uint64_t most) {
  const uint64_t before = merges_.load();
  {
    std::unique_lock lock(background_mutex_);
    const uint64_t failed_flushes = flush_results_.failures;
    const auto done = [&] {
      return (!merge_scheduled_ && !flush_scheduled_) || merges_.load() - before >= most ||
             flush_results_.failures != failed_flushes || failed_.load();
    };
    ASHLAR_TRY(wait_for_jobs(&lock, merge_results_, merge_results_.failures, done));
    ASHLAR_TRY(flush_results_.error);
  }
  return writable();  // a log that failed ends the wait too
}

uint64_t Engine::failures_of(const JobResults& results) const {
  const std::lock_guard lock(background_mutex_);
  return results.failures;
}

// Until `done()`, or until such a job fails after the first `failures`: what made those fail may be
// mended, and nobody has tried since. The last error, unless a job has succeeded behind it.
Status Engine::wait_for_jobs(std::unique_lock<std::mutex>* lock, const JobResults& results,
                             uint64_t failures, const std::function<bool()>& done) {
  const auto error = [&] { return results.error.ok() ? memory_error_ : results.error; };
  executor_->wait(*lock, background_changed_,
                  [&] { return done() || (results.failures != failures && !error().ok()); });
  return error();
}

// Runs it again if it lacks room, with what the log has set aside.
Status Engine::run_with_ballast(const std::function<Status()>& job) {
  Status status = job();
  if (!status.is(StatusCode::kNoSpace)) return status;
  {
    const BorrowedBallast ballast(log_.get());
    if (ballast.is_there()) status = job();
  }
  { const std::lock_guard lock(background_mutex_); }
  background_changed_.notify_all();  // for commits that wait until it is back
  return status;
}

// False if no job has it: nothing has changed.
bool Engine::wait_for_ballast() {
  if (!log_->ballast_is_lent()) return false;
  std::unique_lock lock(background_mutex_);
  executor_->wait(lock, background_changed_, [this] { return !log_->ballast_is_lent(); });
  return true;
}

void Engine::note_result(JobResults* results, const char* what, const Status& status) {
  const bool failed = !status.ok() && !stopping_.load();
  {
    const std::lock_guard lock(background_mutex_);
    forget_out_of_memory();
    results->error = failed ? status : Status();
    if (failed) ++results->failures;
  }
  if (!failed) return;
  background_changed_.notify_all();
  // The files of an edit that failed may take the room that the next attempt needs.
  if (!options_.read_only) (void)versions_.make_ready();
  log(LogLevel::kError, std::string(what) + " failed: " + status.to_string());
  if (status.is(StatusCode::kNoSpace) && !out_of_space_.exchange(true)) {
    tell({.kind = Event::Kind::kSpaceExhausted, .message = status.message()});
  } else if (status.is(StatusCode::kCorruption)) {
    tell({.kind = Event::Kind::kCorruptionFound, .message = status.message()});
  }
}

void Engine::update_debt() {
  uint64_t speed = 0;
  {
    const std::lock_guard lock(background_mutex_);
    speed = flush_bytes_per_second_;
    busy_readers_.look(gets_, ranges_, env_.last_monotonic_tick_ns());
  }
  // A flush that takes longer than the last one did is no faster than it has been so far.
  if (const uint64_t bytes = flushing_bytes_.load(); bytes > 0) {
    const uint64_t now = env_.monotonic_ns();
    const uint64_t elapsed = now - std::min(flush_started_ns_.load(), now);
    const uint64_t so_far = bytes * 1'000'000'000 / std::max<uint64_t>(elapsed, 1);
    speed = speed == 0 ? so_far : std::min(speed, so_far);
  }
  int waiting = 0;
  double free_share = 0;
  {
    const std::lock_guard lock(view_mutex_);
    waiting = std::ssize(view_owner_->immutables);
    free_share = view_owner_->active->free_share();
  }
  const auto version = versions_.current();
  const int excess_runs = std::ssize(version->runs) - 2 * plan_.runs_before_distribution;
  // Waiting does not help against runs that can't be merged.
  pacer_.set_debt(waiting, has_damaged_run(*version) ? 0 : excess_runs, speed, free_share);
}

// --- For the layers above --------------------------------------------------------------------

void Engine::submit_maintenance(std::function<void()> task) {
  submit(Lane::kMaintenance, kNow, std::move(task));
}

void Engine::submit_maintenance_after(std::chrono::milliseconds delay, std::function<void()> task) {
  submit(Lane::kMaintenance, delay, std::move(task));
}

void Engine::wait(std::unique_lock<std::mutex>& lock, std::condition_variable& condition,
                  const std::function<bool()>& ready) const {
  executor_->wait(lock, condition, ready);
}

}  // namespace ashlar
