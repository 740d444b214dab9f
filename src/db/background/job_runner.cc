#include "db/background/job_runner.h"

#include <malloc.h>

#include <algorithm>
#include <mutex>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/try.h"
#include "compaction/flush_job.h"
#include "compaction/merge_job.h"
#include "compaction/metadata_limits.h"
#include "compaction/value_references.h"
#include "read/late_marks.h"

namespace ashlar {
namespace {

constexpr std::chrono::microseconds kShortWhile{20};
// Flushes that follow each other, or the opening, within this time have no time for huge pages,
// which take seven times as long to fill (docs/internals/decisions/0012-small-pages-in-a-hurry.md).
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

}  // namespace

JobRunner::JobRunner(const Parts& parts)
    : context_(parts.context),
      counters_(parts.counters),
      health_(parts.health),
      pools_(parts.pools),
      versions_(parts.versions),
      views_(parts.views),
      snapshots_(parts.snapshots),
      memory_(parts.memory),
      log_(parts.log),
      huge_values_(parts.huge_values),
      throttle_(parts.throttle),
      commits_(parts.commits),
      jobs_(make_job_context()) {}

JobContext JobRunner::make_job_context() {
  return {
      .env = context_.env,
      .versions = versions_,
      .budget = pools_.budget,
      .compression = context_.options.compression,
      .table_bytes = pools_.plan.table_bytes,
      .least_table_bytes = kMinimumTableBytes,
      .buffer_bytes = pools_.plan.merge_buffer_bytes,
      .snapshots = [this] { return snapshots_.registry().sequences(context_.env.monotonic_ns()); },
      // [TTL-2] A transaction's clock stands still: merges keep what it may still see.
      .now_ms =
          [this] {
            // First: who comes meanwhile has a later one.
            const uint64_t now = context_.clock.settled_ms();
            return std::min(now,
                            snapshots_.registry().oldest_clock_ms(context_.env.monotonic_ns()));
          },
      .may_keep_image =
          [this](std::size_t bytes) { return memory_.policy().may_keep_image(bytes); },
      .fits_system_cache = [this] { return memory_.policy().fits_system_cache(); },
      .pending_value_files = [this] { return huge_values_.pending_value_files(); },
      .publish = memory_.publisher(),
      .stopping = context_.stopping,
      .value_cache = &pools_.value_cache,
      .large_value_bytes = large_value_bytes(pools_.plan.memtable_bytes),
      .largest_table_bytes = pools_.plan.largest_table_bytes,
      .value_file_bytes = pools_.plan.value_file_bytes,
      .note_expired = [this](uint64_t expiry) { context_.clock.note_expired(expiry); },
  };
}

Status JobRunner::flush_oldest(const std::shared_ptr<Memtable>& memtable, uint64_t log_start,
                               const std::function<void()>& published) {
  const uint64_t start = context_.env.monotonic_ns();
  // Everything in it must be visible, so that no later snapshot can fall between its versions. And
  // what only the ring holds would be lost to the archive by a crash [ARCHIVE-1]: once it is in
  // tables, nobody reads it there. Feeds and replicas would lose it likewise.
  if (log_.is_archived() || versions_.has_history() ||
      views_.visible() < memtable->largest_sequence()) {
    ASHLAR_TRY(commits_.sync());
  }
  // What has been deleted since needs no space.
  std::optional<Liveness> liveness;
  if (health_.is_out_of_space()) {
    const Result<SequenceNumber> durable = durable_horizon();
    if (durable.ok()) liveness.emplace(liveness_at(*durable));
  }
  // A merge would work on partitions that this flush changes: it settles between them only while
  // none runs, and, so that merges get their turn, not while runs wait for one.
  std::unique_lock tree(tree_mutex_.native(), std::defer_lock);
  // Who only looks whether there is something to merge is done with the tree in a moment.
  const bool may_settle = versions_.current()->runs.empty();
  while (may_settle && !tree.try_lock() && !counters_.merge_running.load()) {
    context_.env.sleep(kShortWhile);
  }
  FlushRequest request;
  request.memtable = memtable;
  request.log_start = log_start;
  request.log_synced = std::min(log_.writer()->durable(), log_start);
  if (liveness) {
    request.liveness = &*liveness;
    request.log_synced = log_.writer()->durable();  // [PURGE-2]
  }
  request.last_sequence = memtable->largest_sequence();
  request.log = log_.writer();
  request.may_settle = tree.owns_lock();
  WriteThrottle::RunningFlush running(throttle_, start, memtable->used_bytes());
  JobLog::Running listed(job_log_, start, nullptr);
  // Writers wait, or nearly.
  const bool in_a_hurry = running.interval_ns() < kHurriedFlushes;
  request.image_pages = in_a_hurry ? PageSize::kQuick : PageSize::kHuge;
  JobReport report;
  // Without it the flush would be the last to hold the files that a merge gives up meanwhile, and
  // writers would wait while it removes them. A view leaves that to another lane.
  std::shared_ptr<const ReadView> view = views_.current();
  JobContext job = jobs_;
  job.publish = [&](std::shared_ptr<const Version> version) {
    views_.publish_version(std::move(version), memtable);
    published();
    // A merge may have left hundreds of files to be removed: writers would wait for it.
    memory_.schedule_collection();
  };
  Status flushed = flush_memtable(job, request, &report);
  if (flushed.is(StatusCode::kNoSpace)) log_.drop_backlog();
  ASHLAR_TRY(flushed);
  liveness.reset();
  view.reset();
  if (tree.owns_lock()) tree.unlock();
  const uint64_t duration_ns = running.succeed();
  listed.succeed(duration_ns, memtable->used_bytes(), report.bytes_written);
  finish_flush(*memtable, log_start, report, duration_ns);
  return {};
}

void JobRunner::finish_flush(const Memtable& memtable, uint64_t log_start, const JobReport& report,
                             uint64_t duration_ns) {
  commits_.note_flush(report.settled, report.shared_segments > 0);
  log_.writer()->use_long_segments(report.shared_segments > 0 && pools_.plan.has_many_segments());
  counters_.flushes.fetch_add(1, std::memory_order_relaxed);
  counters_.flush_bytes.fetch_add(report.bytes_written, std::memory_order_relaxed);
  huge_values_.note_flushed(&memtable);
  drop_unneeded_values();
  context_.tell({.kind = Event::Kind::kFlushFinished,
                 .bytes_read = memtable.used_bytes(),
                 .bytes_written = report.bytes_written,
                 .duration_us = duration_ns / 1000,
                 .message = {}});
  // [FLUSH-1] What can't be archived or removed is kept, and tried again behind the next flush.
  if (const Status released = log_.release(log_start); !released.ok()) {
    context_.log(LogLevel::kError, "the log is kept: " + released.to_string());
  }
}

Status JobRunner::flush_while_recovering(uint64_t log_position) {
  const std::shared_ptr<Memtable> active = views_.active_memtable();
  FlushRequest request;
  request.memtable = active;
  request.log_start = log_position;
  request.last_sequence = commits_.last_sequence();
  JobReport report;
  ASHLAR_TRY(flush_memtable(jobs_, request, &report));
  huge_values_.note_flushed(active.get());
  return {};
}

bool JobRunner::with_next_merge(const std::function<std::optional<MergePlan>()>& pick,
                                const std::function<bool(MergePlan&)>& run) {
  // Held from picking to publishing: the plan speaks of partitions as they are.
  const Locked tree(tree_mutex_);
  PartsInOrder parts(&merge_parts_);
  std::optional<MergePlan> plan = merge_parts_.next(versions_.current());
  if (!plan) {
    plan = pick();
    if (plan) plan = merge_parts_.begin(std::move(*plan));
  }
  if (!plan) return false;
  if (run(*plan)) parts.go_on();
  return true;
}

bool JobRunner::has_merge_parts_left() {
  const Locked tree(tree_mutex_);
  return merge_parts_.has_more();
}

Status JobRunner::run_one_merge(const MergePlan& plan, bool* met_damage) {
  JobReport report;
  Status status = run_compaction(
      plan, &report, [&](const JobContext& job) { return run_merge(job, plan, &report); });
  *met_damage = report.met_damage;
  return status;
}

Result<bool> JobRunner::purge(const PurgeRequest& request) {
  ASHLAR_TRY_ASSIGN(const SequenceNumber durable, durable_horizon());
  const Locked tree(tree_mutex_);
  const Liveness liveness = liveness_at(durable);
  if (!can_purge(liveness, request)) return false;
  merge_parts_.give_up();
  ASHLAR_TRY(versions_.make_ready());  // the files of a failed edit may be in the way
  MergePlan listed;
  listed.reason = request.table == 0 ? "drop deleted tables" : "purge a table";
  JobReport report;
  ASHLAR_TRY(run_compaction(listed, &report, [&](const JobContext& job) {
    return run_purge(job, liveness, log_.writer()->durable(), request, &report);
  }));
  return true;
}

SequenceNumber JobRunner::horizon() const {
  const SequenceNumber visible = views_.visible();  // first: a later snapshot is not below it
  return std::min(visible, snapshots_.registry().oldest(context_.env.monotonic_ns()));
}

// [PURGE-1]
Result<SequenceNumber> JobRunner::durable_horizon() {
  const SequenceNumber sequence = horizon();
  ASHLAR_TRY(commits_.sync());
  return sequence;
}

Liveness JobRunner::liveness_at(SequenceNumber horizon) const {
  const std::shared_ptr<const ReadView> view = views_.current();
  return {view->version, view->memtables(), horizon, jobs_.now_ms()};
}

// Lists, counts and reports a merge or purge. `run` fills *report.
Status JobRunner::run_compaction(const MergePlan& plan, JobReport* report,
                                 const std::function<Status(const JobContext&)>& run) {
  const uint64_t start = context_.env.monotonic_ns();
  JobLog::Running listed(job_log_, start, &plan);
  Status status;
  {
    const MergeRunning running(&counters_.merge_running);
    JobContext job = jobs_;
    job.may_keep_image = [this](std::size_t bytes) {
      return memory_.policy().may_keep_merged(bytes);
    };
    const uint64_t due =
        counters_.flushes.load() + static_cast<uint64_t>(pools_.plan.runs_before_distribution);
    job.is_in_the_way = [this, due] { return counters_.flushes.load() >= due; };
    const auto reads = [this] { return counters_.gets.total() + counters_.ranges.total(); };
    job.others_have_read = [reads, seen = reads()]() mutable {
      const uint64_t now = reads();
      return std::exchange(seen, now) != now;
    };
    status = run(job);
  }
#ifdef __GLIBC__
  // Long keys and range tombstones leave megabytes of freed buffers, which glibc keeps resident.
  if (pools_.excess_metadata_bytes() > 0) malloc_trim(0);
#endif
  if (status.is(StatusCode::kNoSpace) && !plan.optional) log_.drop_backlog();
  counters_.merge_bytes_read.fetch_add(report->bytes_read, std::memory_order_relaxed);
  counters_.merge_bytes_written.fetch_add(report->bytes_written, std::memory_order_relaxed);
  if (!status.ok()) return status;
  const uint64_t duration_ns = context_.env.monotonic_ns() - start;
  listed.succeed(duration_ns, report->bytes_read, report->bytes_written);
  counters_.merges.fetch_add(1, std::memory_order_relaxed);
  context_.tell({.kind = Event::Kind::kCompactionFinished,
                 .bytes_read = report->bytes_read,
                 .bytes_written = report->bytes_written,
                 .duration_us = duration_ns / 1000,
                 .message = plan.reason});
  return {};
}

PickerState JobRunner::picker_state() const {
  PickerState state;
  state.now_ms = jobs_.now_ms();  // what the merge itself will go by
  state.oldest_snapshot = snapshots_.registry().oldest(context_.env.monotonic_ns());
  state.runs_before_distribution = pools_.plan.runs_before_distribution;
  state.table_bytes = compaction_table_bytes(jobs_, *versions_.current());
  state.has_long_keys = state.table_bytes > pools_.plan.table_bytes;
  state.memory_budget = pools_.budget.total();
  state.compress_values = context_.options.compression != Compression::kNone;
  return state;
}

// What is left in the memtable belongs to them: by itself it would be a run that each range has to
// look into, and too small to be worth a merge.
bool JobRunner::merges_runs_when_idle() const {
  PickerState state = picker_state();
  state.idle = true;
  return distribution_is_due(*versions_.current(), state);
}

// Flushes and merges leave tables without the marks of what was deleted meanwhile.
void JobRunner::mark_what_came_late() {
  std::shared_ptr<const ReadView> view = views_.current();
  const std::shared_ptr<const Version> version = view->version;
  std::vector<std::shared_ptr<const Memtable>> memtables = view->memtables();
  view.reset();
  mark_late(*version, std::move(memtables), context_.stopping);
}

// Those of values that were overwritten before they were flushed, and of commits that were refused:
// no merge ever comes by them.
void JobRunner::drop_unneeded_values() {
  if (versions_.current()->value_files.empty()) return;
  if (health_.has_failed()) return;  // the log may hold a commit that failed
  const std::unique_lock tree(tree_mutex_.native(), std::try_to_lock);
  if (!tree.owns_lock()) return;  // a merge has it, which removes them when it ends
  VersionEdit edit;
  remove_unreferenced_value_files(jobs_, &edit);
  if (edit.removed_value_files.empty()) return;
  const Status applied = versions_.apply(std::move(edit), {}, memory_.publisher());
  if (!applied.ok()) {
    context_.log(LogLevel::kWarning,
                 "values that nothing needs were not removed: " + applied.to_string());
  }
  memory_.schedule_collection();
}

}  // namespace ashlar
