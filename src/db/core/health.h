// Whether the database accepts writes, and why not.
#pragma once

#include <atomic>
#include <functional>
#include <string_view>

#include "ashlar/status.h"
#include "base/mutex.h"
#include "db/core/engine_context.h"
#include "env/forks.h"

namespace ashlar {

// A failure is permanent: the database is read-only until it is reopened. A full disk is not: it
// ends with the next write that succeeds.
//
// [ENG-10] While writing is deferred the database has no LogWriter, and its files are as a clean
//          closing left them, beside two blank ones. Every path that needs the writer passes
//          writable() or start_writing() first, without the commit lock or the manifest's.
//
// Threads: any.
class Health {
 public:
  // `wake` is called after a failure, possibly under the commit lock, to wake waiting threads. It
  // must not throw.
  Health(const EngineContext& context, std::function<void()> wake);

  // Whether a parent process opened it: it has the folder, the log and the threads; here there is
  // only a copy of its memory. To be neither written to nor destroyed.
  bool is_inherited() const { return forks_ != fork_count(); }
  // kReadOnly if so. Who writes asks before he takes a lock: another thread of the parent's may
  // have held it when the process was forked.
  Status check_process() const;

  // [ENG-10] `start` must call end_deferral() if it succeeds. Several threads may call it at once.
  void defer_writing(std::function<Status()> start);
  void end_deferral() { is_restricted_.store(false, std::memory_order_release); }
  bool is_deferred() const {
    return !is_read_only_ && is_restricted_.load(std::memory_order_acquire);
  }
  // Does nothing unless writing is deferred. Errors are those of opening.
  Status start_writing() const;

  // Ok, kReadOnly with the reason, or an error of start_writing().
  Status writable() const {
    const bool is_restricted = is_restricted_.load(std::memory_order_acquire);
    return is_inherited() || is_restricted || has_failed() ? start_or_refuse() : Status();
  }
  [[gnu::cold]] Status refuse_write() const;
  bool has_failed() const { return failed_.load(std::memory_order_acquire); }
  bool is_out_of_space() const { return out_of_space_.load(std::memory_order_relaxed); }

  // An error of the WAL. All but kNoSpace, kBusy and kTooLarge are failures.
  void note_write_failure(const Status& status);
  // [ENG-6]
  void fail_for_memory() noexcept;
  // The database could not be created, so closing must not write to it.
  void fail_creation() { failed_.store(true); }
  void note_space_returned();

  // Logs a failed flush or compaction, and reports a full disk or corruption to the listener.
  void note_job_failure(std::string_view job, const Status& status);
  // Of work that failed and that nobody waits for.
  void tell_of_given_up(std::string_view work, const Status& status) const;

 private:
  [[gnu::cold]] Status start_or_refuse() const;
  void note_space_exhausted(const Status& status);
  void tell_if_corruption(const Status& status) const;

  const EngineContext& context_;
  const std::function<void()> wake_;
  const unsigned forks_ = watch_forks();
  const bool is_read_only_;
  std::atomic<bool> is_restricted_{is_read_only_};  // read-only or deferred
  std::function<Status()> start_;
  std::atomic<bool> failed_{false};  // the log, or the creation: read-only from now on
  std::atomic<bool> out_of_space_{false};

  mutable Mutex mutex_;
  Status failure_ ASHLAR_GUARDED_BY(mutex_);  // why the engine is read-only
  // Made ahead, for when there is no memory to make it.
  Status spare_failure_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar
