#include "base/queue_mutex.h"

namespace ashlar {

void QueueMutex::lock() {
  UniqueLock guard(mutex_);
  if (take_if_free()) return;
  Waiter waiter;
  enqueue(&waiter);
  handed_over_.wait(guard.native(),
                    [&]() ASHLAR_REQUIRES(mutex_) { return owner_ == waiter.thread; });
  dequeue(&waiter);
}

bool QueueMutex::try_lock() {
  const Locked guard(mutex_);
  return take_if_free();
}

bool QueueMutex::try_lock_for(std::chrono::milliseconds timeout) {
  UniqueLock guard(mutex_);
  if (take_if_free()) return true;
  Waiter waiter;
  if (owner_ == waiter.thread) return false;
  enqueue(&waiter);
  const bool owns = handed_over_.wait_for(
      guard.native(), timeout, [&]() ASHLAR_REQUIRES(mutex_) { return owner_ == waiter.thread; });
  dequeue(&waiter);
  return owns;
}

void QueueMutex::unlock() {
  const Locked guard(mutex_);
  is_held_ = first_ != nullptr;
  owner_ = is_held_ ? first_->thread : std::thread::id();
  if (is_held_) handed_over_.notify_all();
}

void QueueMutex::detach() {
  const Locked guard(mutex_);
  owner_ = std::thread::id();
}

bool QueueMutex::is_held_by_this_thread() const {
  const Locked guard(mutex_);
  return owner_ == std::this_thread::get_id();
}

bool QueueMutex::take_if_free() {
  if (is_held_) return false;
  is_held_ = true;
  owner_ = std::this_thread::get_id();
  return true;
}

void QueueMutex::enqueue(Waiter* waiter) {
  Waiter** link = &first_;
  while (*link != nullptr) link = &(*link)->next;
  *link = waiter;
}

void QueueMutex::dequeue(const Waiter* waiter) {
  Waiter** link = &first_;
  while (*link != waiter) link = &(*link)->next;
  *link = waiter->next;
}

}  // namespace ashlar
