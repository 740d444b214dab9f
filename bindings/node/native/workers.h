// Threads for calls that wait for another process, which would starve the users of libuv's pool.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace ashlar::node {

// They start on demand.
//
// Threads: the JavaScript thread.
class Workers {
 public:
  // As many as the library keeps idle connections.
  static constexpr std::size_t kMaximumThreads = 32;

  ~Workers() { finish(); }

  // If it throws, the job does not run.
  void submit(std::function<void()> job) {
    {
      const std::lock_guard lock(mutex_);
      if (running_ + jobs_.size() >= threads_.size() && threads_.size() < kMaximumThreads)
        threads_.emplace_back([this] { work(); });
      jobs_.push_back(std::move(job));
    }
    changed_.notify_one();
  }

  // Runs the remaining jobs and ends the threads.
  void finish() {
    {
      const std::lock_guard lock(mutex_);
      is_finishing_ = true;
    }
    changed_.notify_all();
    for (std::thread& thread : std::exchange(threads_, {})) thread.join();
  }

 private:
  void work() {
    std::unique_lock lock(mutex_);
    while (true) {
      changed_.wait(lock, [this] { return is_finishing_ || !jobs_.empty(); });
      if (jobs_.empty()) return;
      const std::function<void()> job = std::move(jobs_.front());
      jobs_.pop_front();
      ++running_;
      lock.unlock();
      job();
      lock.lock();
      --running_;
    }
  }

  std::vector<std::thread> threads_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> jobs_;
  std::size_t running_ = 0;
  bool is_finishing_ = false;
};

}  // namespace ashlar::node
