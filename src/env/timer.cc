#include "env/timer.h"

#include <pthread.h>

#include "env/thread_scheduling.h"

namespace ashlar {

TimerThread::TimerThread() : thread_(start_shared_thread([this] { run(); })) {}

TimerThread::~TimerThread() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  schedule_changed_.notify_one();
  thread_.join();
}

void TimerThread::run() {
  pthread_setname_np(pthread_self(), "ashlar-timer");
  UniqueLock lock(mutex_);
  while (!is_stopping_) {
    if (schedule_.empty()) {
      schedule_changed_.wait(lock.native());
      continue;
    }
    const auto [time, timer] = *schedule_.begin();
    if (Clock::now() < time) {
      schedule_changed_.wait_until(lock.native(), time);
      continue;
    }
    timer->node_ = schedule_.extract(schedule_.begin());
    timer->entry_.reset();
    running_ = timer;
    lock.unlock();
    timer->callback_();
    lock.lock();
    running_ = nullptr;
    callback_returned_.notify_all();
  }
}

Timer::Timer(TimerThread* thread, std::function<void()> callback)
    : thread_(*thread), callback_(std::move(callback)) {
  TimerThread::Schedule own{{Clock::time_point(), this}};
  node_ = own.extract(own.begin());
}

void Timer::set(Clock::time_point time) {
  const Locked lock(thread_.mutex_);
  if (is_stopped_ || (entry_ && (*entry_)->first <= time)) return;
  if (entry_) node_ = thread_.schedule_.extract(*entry_);
  node_.key() = time;
  const auto entry = thread_.schedule_.insert(std::move(node_));
  entry_ = entry;
  if (entry == thread_.schedule_.begin()) thread_.schedule_changed_.notify_one();
}

void Timer::stop() {
  UniqueLock lock(thread_.mutex_);
  is_stopped_ = true;
  if (entry_) thread_.schedule_.erase(*entry_);
  entry_.reset();
  while (thread_.running_ == this) thread_.callback_returned_.wait(lock.native());
}

}  // namespace ashlar
