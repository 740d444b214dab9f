// An elastic thread pool for tasks that may block.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "env/timer.h"

namespace ashlar {

// Runs up to `concurrency` tasks at once, in the order of submission. A task that has run for 10 ms
// counts as stalled and gives its place to the next one, so blocked tasks do not starve the others.
// Threads start on demand, and all but one exit when they are idle.
//
// Only the timer thread starts further threads, because a thread inherits its creator's priority.
//
// Threads: any.
class WorkerPool {
 public:
  struct Options {
    const char* thread_name = "ashlar-worker";  // at most 15 characters
    std::size_t concurrency = 1;
    std::size_t maximum_threads = SIZE_MAX;  // with the stalled ones
    int niceness = 0;                        // relative to the timer thread
    std::chrono::milliseconds idle_timeout{2000};
  };

  WorkerPool(TimerThread* timers, const Options& options);
  // Runs the submitted tasks to their end.
  ~WorkerPool();

  // For the timer thread's creator, before the first task. Throws what std::thread throws.
  void start_first_thread();
  // The task must not throw. After std::bad_alloc it is not queued.
  void submit(std::function<void()> task, const void* owner = nullptr);
  // Drops the owner's tasks that have not begun, under the pool's lock. False if there were none.
  bool withdraw(const void* owner);

  TimerThread& timers() const { return timers_; }
  std::size_t thread_count() const;

 private:
  using Clock = Timer::Clock;

  struct Queued {
    std::function<void()> task;
    const void* owner = nullptr;
  };
  struct Worker {
    enum class State : unsigned char { kExited, kIdle, kReady, kRunning, kStalled };

    State state = State::kExited;
    Clock::time_point task_begun;
    std::condition_variable woken;
    std::thread thread;
  };

  // Runs on the timer thread while tasks wait for a thread.
  void supervise();
  // Returns null if no idle worker may run now. The caller notifies the worker.
  Worker* activate_idle_worker() ASHLAR_REQUIRES(mutex_);
  bool may_start_thread() const ASHLAR_REQUIRES(mutex_);
  void start_thread(std::thread (*start)(std::function<void()>)) ASHLAR_REQUIRES(mutex_);
  bool try_start_thread() ASHLAR_REQUIRES(mutex_);
  void work(Worker* worker);
  void run_next_task(Worker* worker) ASHLAR_REQUIRES(mutex_);
  // Returns false if the thread is to exit.
  bool wait_for_work(Worker* worker, std::unique_lock<std::mutex>& lock) ASHLAR_REQUIRES(mutex_);

  TimerThread& timers_;
  const Options options_;

  mutable Mutex mutex_;
  std::condition_variable worker_idled_;
  std::deque<Queued> tasks_ ASHLAR_GUARDED_BY(mutex_);
  std::deque<Worker> workers_ ASHLAR_GUARDED_BY(mutex_);  // those that have exited are reused
  // A stack, so that surplus workers stay idle until they exit.
  std::vector<Worker*> idle_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t thread_count_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::size_t active_count_ ASHLAR_GUARDED_BY(mutex_) = 0;  // ready or running
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  Timer supervisor_;
};

}  // namespace ashlar
