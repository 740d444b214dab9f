#include "env/thread_pool.h"

#include <pthread.h>

#include <algorithm>
#include <new>
#include <system_error>

#include "base/background_thread.h"

namespace ashlar {

ThreadPool::~ThreadPool() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  work_there_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void ThreadPool::run(std::size_t count, const std::function<void(std::size_t)>& work) {
  if (count == 0) return;
  Job job{work, count, 0, 0, {}};
  std::unique_lock lock(mutex_);
  const auto place = jobs_.insert(jobs_.end(), &job);
  const std::size_t helpers = std::min(count, most_threads_) - 1;
  start_threads(helpers);
  for (std::size_t i = 0; i < helpers; ++i) work_there_.notify_one();
  do_some(&job, &lock);
  jobs_.erase(place);
  work_done_.wait(lock, [&] { return job.running == 0; });
  if (job.thrown) std::rethrow_exception(job.thrown);
}

// As many as there can be will do.
void ThreadPool::start_threads(std::size_t wanted) {
  try {
    while (threads_.size() < wanted) {
      threads_.reserve(wanted);  // a running thread must not be dropped
      threads_.push_back(start_background_thread([this] { help(); }));
    }
  } catch (const std::system_error&) {
  } catch (const std::bad_alloc&) {
  }
}

void ThreadPool::help() {
  pthread_setname_np(pthread_self(), "ashlar-read");
  std::unique_lock lock(mutex_);
  const auto unbegun = [this] {
    return std::find_if(jobs_.begin(), jobs_.end(),
                        [](const Job* job) { return job->next < job->count; });
  };
  while (true) {
    work_there_.wait(lock, [&] { return stopping_ || unbegun() != jobs_.end(); });
    if (stopping_) return;
    do_some(*unbegun(), &lock);
  }
}

void ThreadPool::do_some(Job* job, std::unique_lock<std::mutex>* lock) {
  while (job->next < job->count) {
    const std::size_t mine = job->next++;
    ++job->running;
    lock->unlock();
    std::exception_ptr thrown;
    try {
      job->work(mine);
    } catch (...) {
      thrown = std::current_exception();
    }
    lock->lock();
    --job->running;
    if (thrown && !job->thrown) job->thrown = thrown;
    if (thrown) job->next = job->count;
    // Whoever waits for it may end it with this.
    if (job->running == 0 && job->next == job->count) {
      work_done_.notify_all();
      return;
    }
  }
}

}  // namespace ashlar
