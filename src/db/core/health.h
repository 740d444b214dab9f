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

  // Ok, or kReadOnly with the reason.
  Status writable() const {
    return is_inherited() || is_read_only_ || has_failed() ? refuse_write() : Status();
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
  void note_space_exhausted(const Status& status);
  void tell_if_corruption(const Status& status) const;

  const EngineContext& context_;
  const std::function<void()> wake_;
  const unsigned forks_ = watch_forks();
  const bool is_read_only_;
  std::atomic<bool> failed_{false};  // the log, or the creation: read-only from now on
  std::atomic<bool> out_of_space_{false};

  mutable Mutex mutex_;
  Status failure_ ASHLAR_GUARDED_BY(mutex_);  // why the engine is read-only
  // Made ahead, for when there is no memory to make it.
  Status spare_failure_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar
