// Wakes threads that wait for the next visible commit.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>

#include "base/mutex.h"

namespace ashlar {

// A commit pays one load while no thread waits.
//
// Threads: any.
class CommitSignal {
 public:
  // After a commit has become visible.
  void notify() {
    if (is_awaited_.load(std::memory_order_relaxed)) [[unlikely]]
      wake();
  }
  // Makes all waiters look at their conditions again.
  void wake();
  // Returns the last result of `is_ready`, which is called with a lock that notify() takes.
  bool wait_for(std::chrono::nanoseconds timeout, const std::function<bool()>& is_ready);

 private:
  std::atomic<bool> is_awaited_{false};
  Mutex mutex_;
  std::condition_variable changed_;
};

}  // namespace ashlar
