#include "env/serial_queue.h"

#include <utility>

#include "base/best_effort.h"

namespace ashlar {
namespace {

constexpr std::chrono::milliseconds kActivationRetryDelay{10};

}  // namespace

SerialQueue::SerialQueue(WorkerPool* pool)
    : pool_(*pool), timer_(&pool->timers(), [this] {
        const Locked lock(mutex_);
        activate();
      }) {}

void SerialQueue::submit(Task task) {
  const Locked lock(mutex_);
  if (is_stopping_) return;
  due_.push_back(std::move(task));
  activate();
}

void SerialQueue::submit_after(std::chrono::nanoseconds delay, Task task) {
  const Locked lock(mutex_);
  if (is_stopping_) return;
  timer_.set(delayed_.emplace(Timer::Clock::now() + delay, std::move(task))->first);
}

void SerialQueue::activate() {
  if (is_active_ || is_stopping_) return;
  is_active_ = best_effort([this] { pool_.submit([this] { drain(); }, this); });
  if (!is_active_) timer_.set(Timer::Clock::now() + kActivationRetryDelay);
}

void SerialQueue::drain() {
  const Locked lock(mutex_);
  while (Task task = take_due_task()) {
    const Unlocked unlocked(mutex_);
    task();
    task = nullptr;  // its captures may take locks when they are destroyed
  }
  if (!delayed_.empty()) timer_.set(delayed_.begin()->first);
  is_active_ = false;
  deactivated_.notify_all();
}

SerialQueue::Task SerialQueue::take_due_task() {
  if (is_stopping_) return nullptr;
  if (!delayed_.empty() && delayed_.begin()->first <= Timer::Clock::now()) {
    return std::move(delayed_.extract(delayed_.begin()).mapped());
  }
  if (due_.empty()) return nullptr;
  Task task = std::move(due_.front());
  due_.pop_front();
  return task;
}

void SerialQueue::request_stop() {
  const Locked lock(mutex_);
  is_stopping_ = true;
}

void SerialQueue::stop() {
  request_stop();
  timer_.stop();
  // These are destroyed after the lock is released.
  std::deque<Task> due;
  std::multimap<Timer::Clock::time_point, Task> delayed;
  UniqueLock lock(mutex_);
  // At the thread limit, a queued drain() could wait for another queue's stalled task.
  if (is_active_ && pool_.withdraw(this)) is_active_ = false;
  while (is_active_) deactivated_.wait(lock.native());
  due.swap(due_);
  delayed.swap(delayed_);
}

}  // namespace ashlar
