#include "db/background/scheduler.h"

#include <memory>
#include <utility>

#include "base/try.h"
#include "env/memory_env.h"

namespace ashlar {
namespace {

// [ENG-7] What the log has set aside, as long as this lives.
class BorrowedBallast {
 public:
  BorrowedBallast(LogWriter* log, bool overdraws)
      : log_(log->lend_ballast(overdraws) ? log : nullptr) {}
  ~BorrowedBallast() {
    if (log_ != nullptr) log_->take_back_ballast();
  }
  BorrowedBallast(const BorrowedBallast&) = delete;
  BorrowedBallast& operator=(const BorrowedBallast&) = delete;

  bool is_there() const { return log_ != nullptr; }

 private:
  LogWriter* const log_;
};

}  // namespace

Scheduler::Scheduler(const Parts& parts, std::function<void()> merges_ended)
    : context_(parts.context),
      counters_(parts.counters),
      health_(parts.health),
      tasks_(parts.tasks),
      versions_(parts.versions),
      views_(parts.views),
      memory_(parts.memory),
      log_(parts.log),
      throttle_(parts.throttle),
      commits_(parts.commits),
      jobs_(parts.jobs),
      damage_(parts.damage),
      merges_ended_(std::move(merges_ended)),
      spare_memory_error_(Status::out_of_memory("background work of " + parts.context.path +
                                                " found no memory; it will be tried again")) {}

void Scheduler::schedule_flush() {
  if (context_.options.read_only || health_.is_deferred()) return;
  throttle_.update_debt();
  {
    const Locked lock(mutex_);
    if (!flush_.claim()) return;
  }
  flush_.submit();
}

void Scheduler::flush_then(Task* next) {
  {
    const Locked lock(mutex_);
    after_flushes_ = next;
  }
  schedule_flush();
}

bool Scheduler::run_after_flushes(Task* next) {
  const Locked lock(mutex_);
  if (!flush_.is_scheduled() || views_.immutable_count() == 0) return false;
  after_flushes_ = next;
  return true;
}

void Scheduler::run_flushes() {
  Status status;
  while (status.ok() && !context_.stopping.load() && views_.immutable_count() > 0) {
    status = flush_next();
    views_.free_flushed_memtables();
    note_result(Job::kFlush, "flush", status);
    throttle_.update_debt();
    // Under full load there is no last one.
    if (status.ok() && views_.immutable_count() > 0) schedule_merge();
  }
  end_flushes(status);
}

// There is an immutable memtable, and only this thread removes them.
Status Scheduler::flush_next() {
  std::shared_ptr<const ReadView> view = views_.current();
  const std::size_t waiting = view->immutables.size();
  const std::shared_ptr<Memtable> oldest = view->immutables.back();
  const uint64_t log_start =
      (waiting > 1 ? view->immutables[waiting - 2] : view->active)->log_position();
  view.reset();
  const auto published = [&] {
    {
      const Locked lock(mutex_);
      flushed_sequence_ = oldest->largest_sequence();
    }
    changed_.notify_all();  // also for writers that wait until there is room for their memtable
  };
  return run_with_ballast([&] { return jobs_.flush_oldest(oldest, log_start, published); });
}

void Scheduler::end_flushes(const Status& status) {
  bool begins_merging = false;
  Task* next = nullptr;
  {
    const Locked lock(mutex_);
    flush_.finish();
    if (status.ok()) {
      next = std::exchange(after_flushes_, nullptr);
      // A memtable that is full since then may be the one that was meant.
      if (views_.immutable_count() == 0 && tidy_flushed_.exchange(false)) {
        tidying_.begin(Tidying::Reason::kRanges);
      }
      // At once, so that nobody who waits for both finds neither.
      begins_merging = ask_for_merge();
    }
  }
  changed_.notify_all();
  if (next != nullptr) next->submit();
  if (!status.ok()) {
    // What a log that has failed did not make durable can never be flushed.
    const bool is_hopeless = health_.has_failed() && status.is(StatusCode::kReadOnly);
    if (!context_.stopping.load() && !is_hopeless) flush_retry_.schedule(kJobRetryDelay);
    return;
  }
  if (begins_merging) merge_.submit();
  if (views_.immutable_count() > 0) schedule_flush();
}

// Runs it again if it lacks room, with what the log has set aside.
Status Scheduler::run_with_ballast(const std::function<Status()>& job) {
  Status status = job();
  if (!status.is(StatusCode::kNoSpace)) return status;
  {
    Env* const memory_env = context_.hosting.memory_env.get();
    const BorrowedBallast ballast(log_.writer(), memory_env != nullptr);
    const Overdraft overdraft(memory_env);
    // With a history, the failed job has given up the backlog.
    if (ballast.is_there() || versions_.has_history()) status = job();
  }
  wake();  // for commits that wait until it is back
  return status;
}

// What was committed before the call: others may go on writing, so that there is always another
// memtable.
Status Scheduler::flush() {
  ASHLAR_TRY(commits_.check_log_files());
  ASHLAR_TRY_ASSIGN(const SequenceNumber newest, commits_.seal_memtable());
  bool flushed = false;
  Status waited = wait_for_flush([&]() ASHLAR_REQUIRES(mutex_) {
    flushed = flushed_sequence_ >= newest || views_.immutable_count() == 0;
    return flushed;
  });
  if (flushed) return {};
  ASHLAR_TRY(health_.writable());
  return waited;
}

Status Scheduler::wait_for_flush(const std::function<bool()>& done) {
  const uint64_t failures = failures_of(Job::kFlush);
  schedule_flush();  // again, if memory ran out where it was last scheduled
  const Locked lock(mutex_);
  return wait_for_jobs(Job::kFlush, failures, [&] { return done() || health_.has_failed(); });
}

// Until there are none, nor flushes, or `most` were done: beside writers there are always more.
Status Scheduler::wait_for_merges(uint64_t most, const std::atomic<bool>* abandoned) {
  const uint64_t before = counters_.merges.load();
  {
    const Locked lock(mutex_);
    const uint64_t failed_flushes = flush_results_.failures;
    const auto done = [&]() ASHLAR_REQUIRES(mutex_) {
      return (!merge_.is_scheduled() && !flush_.is_scheduled()) ||
             counters_.merges.load() - before >= most ||
             flush_results_.failures != failed_flushes || health_.has_failed();
    };
    ASHLAR_TRY(wait_for_jobs(Job::kMerge, merge_results_.failures, done, abandoned));
    ASHLAR_TRY(flush_results_.error);
  }
  return health_.writable();  // a log that failed ends the wait too
}

// False if no job has it: nothing has changed.
bool Scheduler::wait_for_ballast() {
  const LogWriter* const writer = log_.writer();
  if (!writer->ballast_is_lent()) return false;
  const Locked lock(mutex_);
  tasks_.wait(mutex_, changed_, [writer] { return !writer->ballast_is_lent(); });
  return true;
}

// Until `done()`, or until such a job fails after the first `failures`: what made those fail may be
// mended, and nobody has tried since. The last error, unless a job has succeeded behind it.
Status Scheduler::wait_for_jobs(Job job, uint64_t failures, const std::function<bool()>& done,
                                const std::atomic<bool>* abandoned) {
  const JobResults& results = results_of(job);
  const auto is_abandoned = [abandoned] { return abandoned != nullptr && abandoned->load(); };
  tasks_.wait(mutex_, changed_, [&]() ASHLAR_REQUIRES(mutex_) {
    const bool has_error = !results.error.ok() || !memory_error_.ok();
    return done() || (results.failures != failures && has_error) || is_abandoned();
  });
  if (is_abandoned()) return Status::aborted("the caller stopped waiting for the compaction");
  return results.error.ok() ? memory_error_ : results.error;
}

// The lock keeps the notification from falling between a waiter's check and its wait.
void Scheduler::wake() noexcept {
  mutex_.lock();
  mutex_.unlock();
  changed_.notify_all();
}

Scheduler::JobResults& Scheduler::results_of(Job job) {
  return job == Job::kFlush ? flush_results_ : merge_results_;
}

uint64_t Scheduler::failures_of(Job job) {
  const Locked lock(mutex_);
  return results_of(job).failures;
}

void Scheduler::note_result(Job job, std::string_view what, const Status& status) {
  const bool failed = !status.ok() && !context_.stopping.load();
  bool is_repeated = false;
  {
    const Locked lock(mutex_);
    forget_out_of_memory();
    JobResults& results = results_of(job);
    is_repeated = job == Job::kMerge && status.is(StatusCode::kNoSpace) &&
                  results.error.is(StatusCode::kNoSpace);
    results.error = failed ? status : Status();
    if (failed) ++results.failures;
  }
  if (!failed) return;
  changed_.notify_all();
  // The files of an edit that failed may take the room that the next attempt needs.
  if (!context_.options.read_only) (void)versions_.make_ready();
  if (!is_repeated) health_.note_job_failure(what, status);
}

void Scheduler::note_load_failure(const Status& status) {
  constexpr std::string_view kWork = "loading a table";
  if (!status.is(StatusCode::kCorruption)) return note_result(Job::kMerge, kWork, status);
  health_.tell_of_given_up(kWork, status);
  damage_.watch_damage();
}

// Nothing counts as scheduled any more, so that whoever needs the work has it done.
void Scheduler::note_out_of_memory() noexcept {
  {
    const Locked lock(mutex_);
    if (!spare_memory_error_.ok()) memory_error_ = std::move(spare_memory_error_);
    ++flush_results_.failures;
    ++merge_results_.failures;
    after_flushes_ = nullptr;
    tasks_.forget_scheduled();
  }
  changed_.notify_all();
}

// What was made ahead is kept for the next time.
void Scheduler::forget_out_of_memory() {
  if (!memory_error_.ok()) spare_memory_error_ = std::exchange(memory_error_, Status());
}

Status Scheduler::error() const {
  const Locked lock(mutex_);
  ASHLAR_TRY(memory_error_);
  ASHLAR_TRY(flush_results_.error);
  return merge_results_.error;
}

}  // namespace ashlar
