// Background work of one database: the threads that run it, and tasks that are queued at most once.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "base/mutex.h"
#include "env/env.h"

namespace ashlar {

// A failed job, on a full disk say, is tried again after this time.
inline constexpr std::chrono::milliseconds kJobRetryDelay{500};

class Task;

// Runs work on the executor's lanes and catches std::bad_alloc there.
//
// Ownership: stop() must be called before a Task or anything that queued work uses is destroyed.
// Threads:   any.
class TaskRunner {
 public:
  struct Hooks {
    // Work could not be queued, or ran out of memory. Must not throw.
    std::function<void()> out_of_memory;
    // Called on a lane kJobRetryDelay after work ran out of memory.
    std::function<void()> resume;
  };

  TaskRunner(std::unique_ptr<Executor> executor, Hooks hooks);

  // Throws std::bad_alloc after calling Hooks::out_of_memory.
  void submit(Lane lane, std::chrono::milliseconds delay, std::function<void()> work);
  // Marks every Task as not scheduled, so that the next caller that needs one queues it again.
  void forget_scheduled() noexcept;
  // Executor::stop().
  void stop() { executor_->stop(); }

  // Executor::wait().
  void wait(std::unique_lock<std::mutex>& lock, std::condition_variable& condition,
            const std::function<bool()>& ready) const {
    executor_->wait(lock, condition, ready);
  }
  void wait(Mutex& mutex, std::condition_variable& condition,
            const std::function<bool()>& ready) const ASHLAR_REQUIRES(mutex);

 private:
  friend class Task;

  void enqueue(Lane lane, std::chrono::milliseconds delay, std::function<void()> work);
  void run_guarded(const std::function<void()>& work) noexcept;

  const Hooks hooks_;
  const std::unique_ptr<Executor> executor_;
  std::vector<Task*> tasks_;  // complete before the first submit()
};

// Recurring background work that is queued at most once, however many callers ask for it.
//
// Ownership: constructed before the runner gets any work.
// Threads:   any.
class Task {
 public:
  // From when a request queues the task again.
  enum class Rearm : unsigned char {
    kAtStart,  // as soon as the work starts
    kByWork,   // when the work calls finish()
  };

  Task(TaskRunner& runner, Lane lane, Rearm rearm, std::function<void()> work);
  Task(const Task&) = delete;
  Task& operator=(const Task&) = delete;

  // Returns false if it was already scheduled. Throws as TaskRunner::submit() does.
  bool schedule(std::chrono::milliseconds delay = {});
  // For optional work, which is skipped if there is no memory for it.
  void try_schedule(std::chrono::milliseconds delay = {}) noexcept;

  // The two steps of schedule(), for a caller that claims under a lock and submits outside it.
  bool claim() { return !scheduled_.exchange(true); }
  void submit(std::chrono::milliseconds delay = {});

  // An exchange, so that the work sees all that was done before a request that it absorbed.
  void finish() noexcept { scheduled_.exchange(false); }
  bool is_scheduled() const { return scheduled_.load(); }

 private:
  void run();

  TaskRunner& runner_;
  const Lane lane_;
  const Rearm rearm_;
  const std::function<void()> work_;
  std::atomic<bool> scheduled_{false};
};

}  // namespace ashlar
