// A lock for short critical sections that some threads enter without a pause
// (docs/internals/ALGORITHMS.md).
#pragma once

#include <atomic>
#include <mutex>

#include "base/spin_mutex.h"
#include "base/thread_annotations.h"

namespace ashlar {

// As cheap as a SpinMutex, which goes to whoever is quickest, mostly its last holder. Here those
// who don't get it soon line up, and the first of them, after a millisecond, keeps all others out
// until he has had it.
//
// Threads: any. Satisfies Lockable; allocates nothing.
class ASHLAR_MUTEX_TYPE FairMutex {
 public:
  void lock() ASHLAR_ACQUIRE() {
    if (!try_lock()) [[unlikely]]
      wait_and_lock();
  }
  // Also fails while it is free and claimed.
  bool try_lock() { return !is_claimed() && mutex_.try_lock(); }
  void unlock() ASHLAR_RELEASE() { mutex_.unlock(); }

  // Whether somebody has waited for so long that he is to be next.
  bool is_claimed() const { return claimed_.load(std::memory_order_relaxed); }

 private:
  class PlaceInLine;

  void wait_and_lock();

  SpinMutex mutex_;
  std::atomic<bool> claimed_{false};  // by the first in line
  std::mutex line_mutex_;             // guards the line
  PlaceInLine* last_ = nullptr;
};

}  // namespace ashlar
