// A mutex and scoped locks that clang's thread safety analysis understands. Those of libstdc++ have
// no annotations.
#pragma once

#include <mutex>

#include "base/thread_annotations.h"

namespace ashlar {

class ASHLAR_MUTEX_TYPE Mutex {
 public:
  void lock() ASHLAR_ACQUIRE() { mutex_.lock(); }
  void unlock() ASHLAR_RELEASE() { mutex_.unlock(); }
  // For condition variables and conditional locking, which the analysis cannot follow.
  std::mutex& native() { return mutex_; }

 private:
  std::mutex mutex_;
};

// Holds a mutex until the end of the scope.
template <typename Lockable>
class ASHLAR_LOCK_TYPE Locked {
 public:
  explicit Locked(Lockable& mutex) ASHLAR_ACQUIRE(mutex) : mutex_(mutex) { mutex_.lock(); }
  ~Locked() ASHLAR_RELEASE() { mutex_.unlock(); }
  Locked(const Locked&) = delete;
  Locked& operator=(const Locked&) = delete;

 private:
  Lockable& mutex_;
};

// Like Locked, but it can be released and taken again, and a condition variable can wait on it.
class ASHLAR_LOCK_TYPE UniqueLock {
 public:
  explicit UniqueLock(Mutex& mutex) ASHLAR_ACQUIRE(mutex) : lock_(mutex.native()) {}
  ~UniqueLock() ASHLAR_RELEASE() {}

  void lock() ASHLAR_ACQUIRE() { lock_.lock(); }
  void unlock() ASHLAR_RELEASE() { lock_.unlock(); }
  std::unique_lock<std::mutex>& native() { return lock_; }

 private:
  std::unique_lock<std::mutex> lock_;
};

// Releases a held mutex until the end of the scope.
template <typename Lockable>
class ASHLAR_LOCK_TYPE Unlocked {
 public:
  explicit Unlocked(Lockable& mutex) ASHLAR_RELEASE(mutex) : mutex_(mutex) { mutex_.unlock(); }
  ~Unlocked() ASHLAR_RELEASE() { mutex_.lock(); }
  Unlocked(const Unlocked&) = delete;
  Unlocked& operator=(const Unlocked&) = delete;

 private:
  Lockable& mutex_;
};

}  // namespace ashlar
