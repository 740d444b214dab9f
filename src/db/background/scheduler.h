// Decides when flushes and compactions run, retries them, and lets callers wait for them.
//
// scheduler.cc has the flushes, errors and waiting; scheduler_merges.cc has the compactions.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/mutex.h"
#include "compaction/picker.h"
#include "compaction/tidying.h"
#include "db/background/damage_watch.h"
#include "db/background/job_runner.h"
#include "db/core/counters.h"
#include "db/core/engine_context.h"
#include "db/core/health.h"
#include "db/core/task.h"

namespace ashlar {

// Flushes and compactions share one mutex, so that a caller can wait until neither is scheduled.
// No job runs under it.
//
// Threads:   any.
// Invariant: [ENG-7] A flush or merge that finds the disk full is run again with the log's ballast:
//            once it is done, parts of the log or its inputs can go.
class Scheduler {
 public:
  struct Parts {
    const EngineContext& context;
    Counters& counters;
    Health& health;
    TaskRunner& tasks;
    VersionSet& versions;
    ViewPublisher& views;
    MemoryManager& memory;
    const LogRetention& log;
    WriteThrottle& throttle;
    CommitPipeline& commits;
    JobRunner& jobs;
    DamageWatch& damage;
  };

  // `merges_ended` is called on the compaction thread whenever nothing more is due.
  Scheduler(const Parts& parts, std::function<void()> merges_ended);

  // --- Asking for work ---
  void schedule_flush();
  // Flushes, and then submits `next`, which the caller has claimed.
  void flush_then(Task* next);
  // The same if a memtable is waiting for a scheduled flush; false otherwise.
  bool run_after_flushes(Task* next);

  void schedule_merge();
  bool merge_is_scheduled() const { return merge_.is_scheduled(); }
  // Whatever can be merged, not only what is due: all of it, or for as long as nobody writes.
  void schedule_settling(bool beside_writers);
  // Starts a compaction that is not due but pays; see compaction/tidying.h.
  void tidy(Tidying::Reason reason);
  // The same for range scans, after the immutable memtables are flushed.
  void tidy_for_ranges();
  bool is_tidying() const { return tidying_.has_begun(); }
  bool tidying_awaits_flush() const { return tidy_flushed_.load(); }
  // Range scans visit so many runs that the next compaction should distribute them.
  void ask_for_distribution();
  void set_scans_meet_writers(bool meet) { scans_meet_writers_.store(meet); }

  // --- Waiting. Each returns the error of a job that fails meanwhile. ---
  Status flush();
  // Runs flushes until `done()` or until the database has failed.
  Status wait_for_flush(const std::function<bool()>& done);
  // These two end with kAborted once *abandoned is set and wake() is called.
  Status merge_everything(const std::atomic<bool>* abandoned = nullptr);
  Status wait_for_merges(uint64_t most = UINT64_MAX, const std::atomic<bool>* abandoned = nullptr);
  bool wait_for_ballast();
  // Makes waiting threads check their condition again.
  void wake() noexcept;

  // [ENG-7] For background threads.
  Status run_with_ballast(const std::function<Status()>& job);

  // --- Errors ---
  // Why background work is failing; ok if it is not.
  Status error() const;
  void note_out_of_memory() noexcept;
  void note_load_failure(const Status& status);

 private:
  struct JobResults {
    Status error;  // of the last one that failed; cleared by the next that succeeds
    uint64_t failures = 0;
  };
  enum class Job : unsigned char { kFlush, kMerge };

  // --- scheduler.cc ---
  void run_flushes();
  Status flush_next();
  void end_flushes(const Status& status);
  void note_result(Job job, std::string_view what, const Status& status);
  void forget_out_of_memory() ASHLAR_REQUIRES(mutex_);
  JobResults& results_of(Job job) ASHLAR_REQUIRES(mutex_);
  uint64_t failures_of(Job job);
  Status wait_for_jobs(Job job, uint64_t failures, const std::function<bool()>& done,
                       const std::atomic<bool>* abandoned = nullptr) ASHLAR_REQUIRES(mutex_);

  // --- scheduler_merges.cc ---
  bool ask_for_merge() ASHLAR_REQUIRES(mutex_);
  void run_merges();
  Status merge_until_done(bool* gives_way);
  bool is_short_of_space() const;
  bool merge_part(MergePlan* plan, Status* error);
  Status run_if_room(const MergePlan& plan, const std::function<Status()>& run);
  std::optional<MergePlan> pick_next_merge();
  bool more_merges_asked_for();
  void leave_out_damage(const MergePlan& plan, const Status& status);
  int64_t flushed_beyond_merged() const;  // bytes written since the opening

  const EngineContext& context_;
  Counters& counters_;
  Health& health_;
  TaskRunner& tasks_;
  VersionSet& versions_;
  ViewPublisher& views_;
  MemoryManager& memory_;
  const LogRetention& log_;
  WriteThrottle& throttle_;
  CommitPipeline& commits_;
  JobRunner& jobs_;
  DamageWatch& damage_;
  const std::function<void()> merges_ended_;

  // These two are claimed and finished under mutex_, as callers wait for that.
  Task flush_{tasks_, Lane::kFlush, Task::Rearm::kByWork, [this] { run_flushes(); }};
  Task merge_{tasks_, Lane::kCompaction, Task::Rearm::kByWork, [this] { run_merges(); }};
  Task flush_retry_{tasks_, Lane::kFlush, Task::Rearm::kAtStart, [this] { schedule_flush(); }};
  Task merge_retry_{tasks_, Lane::kCompaction, Task::Rearm::kAtStart, [this] { schedule_merge(); }};
  Tidying tidying_;
  std::atomic<bool> tidy_flushed_{false};  // begin with that once the memtables are flushed
  std::atomic<bool> scans_meet_writers_{false};
  // The room for each byte of input that the last merge had, if that was too little; otherwise 0.
  std::atomic<double> insufficient_room_{0};

  mutable Mutex mutex_;
  std::condition_variable changed_;
  Task* after_flushes_ ASHLAR_GUARDED_BY(mutex_) = nullptr;
  // Everything up to it is in tables.
  SequenceNumber flushed_sequence_ ASHLAR_GUARDED_BY(mutex_) = 0;
  JobResults flush_results_ ASHLAR_GUARDED_BY(mutex_);
  JobResults merge_results_ ASHLAR_GUARDED_BY(mutex_);
  Status memory_error_ ASHLAR_GUARDED_BY(mutex_);  // what kept jobs of any kind from being done
  // Made ahead, for when there is no memory to make it.
  Status spare_memory_error_ ASHLAR_GUARDED_BY(mutex_);

  // What callers have asked of the compactions.
  struct MergeDemand {
    uint64_t requests = 0;
    uint64_t requests_seen = 0;      // before the last look at what is due
    bool runs_are_scanned = false;   // so often that they should be distributed
    bool settle_eagerly = false;     // somebody waits for the background
    bool settle_while_idle = false;  // nothing else is to be done
    bool lack_room = false;          // since all that was due was merged
    bool order_values = false;       // nothing else is to be done, and there was room for it so far
    int64_t saved_when_idle = 0;     // flushed_beyond_merged() when that last ended
    // Full merges that were asked for so far, how many of these have begun, and how many have
    // ended: one merge may do for several.
    uint64_t full_wanted = 0;
    uint64_t full_begun = 0;
    uint64_t full_ended = 0;
  };
  MergeDemand demand_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar
