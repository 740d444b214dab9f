// A first-come, first-served lock for critical sections that may last seconds.
#pragma once

#include <chrono>
#include <condition_variable>
#include <thread>

#include "base/mutex.h"

namespace ashlar {

// Waiters sleep, and unlock() hands the lock to the one that has waited longest, so a thread that
// locks again at once goes to the end of the queue.
//
// Threads: any. Satisfies Lockable; is not recursive; allocates nothing.
class QueueMutex {
 public:
  void lock();
  bool try_lock();
  // Waits in the queue for at most `timeout`. Fails at once if the calling thread holds the lock.
  bool try_lock_for(std::chrono::milliseconds timeout);
  void unlock();
  // The lock stays held, but by no thread. Any thread may then unlock it.
  void detach();

  bool is_held_by_this_thread() const;

 private:
  struct Waiter {
    std::thread::id thread = std::this_thread::get_id();
    Waiter* next = nullptr;
  };

  bool take_if_free() ASHLAR_REQUIRES(mutex_);
  void enqueue(Waiter* waiter) ASHLAR_REQUIRES(mutex_);
  void dequeue(const Waiter* waiter) ASHLAR_REQUIRES(mutex_);

  mutable Mutex mutex_;
  std::condition_variable handed_over_;
  bool is_held_ ASHLAR_GUARDED_BY(mutex_) = false;   // otherwise the queue is empty
  std::thread::id owner_ ASHLAR_GUARDED_BY(mutex_);  // no thread if it is free or detached
  Waiter* first_ ASHLAR_GUARDED_BY(mutex_) = nullptr;
};

}  // namespace ashlar
