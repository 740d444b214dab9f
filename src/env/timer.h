// One thread that runs the short callbacks of many timers.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <optional>
#include <thread>
#include <utility>

#include "base/mutex.h"

namespace ashlar {

class Timer;

// Ownership: outlives its timers.
class TimerThread {
 public:
  using Clock = std::chrono::steady_clock;

  TimerThread();
  ~TimerThread();

 private:
  friend class Timer;
  using Schedule = std::multimap<Clock::time_point, Timer*>;

  void run();

  Mutex mutex_;  // also guards the timers' fields
  std::condition_variable schedule_changed_;
  std::condition_variable callback_returned_;
  Schedule schedule_ ASHLAR_GUARDED_BY(mutex_);
  const Timer* running_ ASHLAR_GUARDED_BY(mutex_) = nullptr;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

// A one-shot timer that can be set again. Its callback must not block.
//
// Threads: any.
class Timer {
 public:
  using Clock = TimerThread::Clock;

  Timer(TimerThread* thread, std::function<void()> callback);
  ~Timer() { stop(); }
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  // Does nothing if the timer is stopped, or already set to an earlier time. Needs no memory.
  void set(Clock::time_point time);
  // Cancels the timer for good, and waits for a running callback.
  void stop();

 private:
  friend class TimerThread;

  TimerThread& thread_;
  const std::function<void()> callback_;
  std::optional<TimerThread::Schedule::iterator> entry_;
  TimerThread::Schedule::node_type node_;  // the entry's memory while the timer is not set
  bool is_stopped_ = false;
};

}  // namespace ashlar
