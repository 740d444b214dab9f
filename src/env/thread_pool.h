// Threads among which work is shared that mostly waits for the disk.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <exception>
#include <functional>
#include <list>
#include <mutex>
#include <thread>
#include <vector>

namespace ashlar {

class WorkerPool;

// Has no thread before it needs one, and keeps those that it has made, asleep, until it ends.
//
// Threads: any may call run() at any time; none may be in it when the pool ends.
class ThreadPool {
 public:
  // Of which `most_threads` work at the same time, callers of run() among them.
  // With `shared`, it borrows that pool's threads instead of making any.
  explicit ThreadPool(std::size_t most_threads, WorkerPool* shared = nullptr)
      : most_threads_(most_threads), shared_(shared) {}
  ~ThreadPool();
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;

  // Calls work(i) for each i below `count`, on this thread and others, and returns once all have
  // returned. If one throws, what was not begun is left out, and the first exception passes on.
  void run(std::size_t count, const std::function<void(std::size_t)>& work);

 private:
  struct Job {
    const std::function<void(std::size_t)>& work;
    std::size_t count;
    std::size_t next = 0;     // that nobody has begun
    std::size_t running = 0;  // that have not returned
    std::exception_ptr thrown;
  };

  void start_threads(std::size_t wanted);
  void help();
  void help_as_borrowed_thread();
  Job* find_unbegun_job() const;
  // Does what is left of the job; called and left with the lock held.
  void do_some(Job* job, std::unique_lock<std::mutex>* lock);

  const std::size_t most_threads_;
  WorkerPool* const shared_;
  std::mutex mutex_;  // guards everything below
  std::condition_variable work_there_;
  std::condition_variable work_done_;
  std::list<Job*> jobs_;  // of which something is not begun
  std::vector<std::thread> threads_;
  std::size_t borrowed_threads_ = 0;
  bool stopping_ = false;
};

}  // namespace ashlar
