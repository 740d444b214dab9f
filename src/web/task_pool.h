// Threads for the admin port's slow work.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <thread>
#include <vector>

#include "base/mutex.h"

namespace ashlar::web {

// Threads are started when they are first needed.
//
// Threads: any.
class TaskPool {
 public:
  TaskPool(std::size_t most_threads, std::size_t most_tasks)
      : most_threads_(most_threads), most_tasks_(most_tasks) {}
  // Waits for the running tasks, and drops the others.
  ~TaskPool();

  // False if `most_tasks` are queued or running, or no thread can be started.
  bool submit(std::function<void()> task);

 private:
  void work();

  const std::size_t most_threads_;
  const std::size_t most_tasks_;

  Mutex mutex_;
  std::condition_variable has_work_;
  std::deque<std::function<void()>> queue_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t running_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

}  // namespace ashlar::web
