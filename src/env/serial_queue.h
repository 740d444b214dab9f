// Tasks that run one at a time on a shared pool, in place of a dedicated thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>

#include "base/mutex.h"
#include "env/worker_pool.h"

namespace ashlar {

// Tasks run in the order of submission, and a delayed task runs first once it is due. A task may
// block, and must not throw. Consecutive tasks may run on different threads.
//
// Ownership: the pool outlives the queue.
// Threads:   any, except that a task must not stop or destroy its own queue.
class SerialQueue {
 public:
  using Task = std::function<void()>;

  explicit SerialQueue(WorkerPool* pool);
  ~SerialQueue() { stop(); }

  void submit(Task task);
  void submit_after(std::chrono::nanoseconds delay, Task task);
  // From now on no task begins. Does not wait.
  void request_stop();
  // Calls request_stop(), waits for the running task, and destroys the others.
  void stop();

 private:
  void activate() ASHLAR_REQUIRES(mutex_);
  void drain();
  // Returns an empty task if none is due.
  Task take_due_task() ASHLAR_REQUIRES(mutex_);

  WorkerPool& pool_;

  Mutex mutex_;
  std::condition_variable deactivated_;
  std::deque<Task> due_ ASHLAR_GUARDED_BY(mutex_);
  std::multimap<Timer::Clock::time_point, Task> delayed_ ASHLAR_GUARDED_BY(mutex_);
  bool is_active_ ASHLAR_GUARDED_BY(mutex_) = false;  // drain() is queued or running
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  Timer timer_;
};

}  // namespace ashlar
