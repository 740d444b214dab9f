// An event that one thread waits for.
#pragma once

#include <condition_variable>

#include "base/mutex.h"

namespace ashlar {

// Unlike a std::latch, it may be destroyed as soon as wait() returns.
//
// Threads: any.
class Completion {
 public:
  void set() {
    const Locked lock(mutex_);
    is_set_ = true;
    changed_.notify_one();
  }
  void wait() {
    UniqueLock lock(mutex_);
    while (!is_set_) changed_.wait(lock.native());
  }

 private:
  Mutex mutex_;
  std::condition_variable changed_;
  bool is_set_ ASHLAR_GUARDED_BY(mutex_) = false;
};

}  // namespace ashlar
