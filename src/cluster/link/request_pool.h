// The threads of the requests that wait for other nodes.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>

#include "base/mutex.h"
#include "cluster/link/signal.h"
#include "env/worker_pool.h"

namespace ashlar::cluster {

// A request needs one of a few *places* to run, which bounds their memory. It gives its place up
// while it waits, so requests for a stuck shard keep no others from running. It keeps its thread.
//
// The destructor runs the submitted tasks to their end.
//
// Threads: any.
class RequestPool {
 public:
  // The thread's task has no place while this lives. It does nothing on other threads.
  class Pause {
   public:
    Pause();
    ~Pause();
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;

   private:
    RequestPool* const pool_;
  };

  RequestPool(TimerThread* timers, const char* thread_name, std::size_t places);

  void submit(std::function<void()> task);

 private:
  void fill_places() ASHLAR_REQUIRES(mutex_);
  void work(std::function<void()> task);

  const std::size_t places_;
  Mutex mutex_;
  std::condition_variable place_freed_;
  std::deque<std::function<void()>> queue_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t running_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::size_t paused_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::size_t resuming_ ASHLAR_GUARDED_BY(mutex_) = 0;  // of those; they go before the queue
  WorkerPool threads_;
};

// Its deadlines are those of steady_ns().
class ThreadSignal final : public Signal {
 public:
  void set() override;
  bool wait_until(uint64_t deadline_ns, WaitKind kind) override;

 private:
  bool block_until(uint64_t deadline_ns);

  Mutex mutex_;
  std::condition_variable changed_;
  bool is_set_ ASHLAR_GUARDED_BY(mutex_) = false;
};

// Sleeps without a place.
void pause_request(std::chrono::nanoseconds time);

}  // namespace ashlar::cluster
