#include "env/thread_pool.h"

#include <pthread.h>

#include <algorithm>
#include <new>
#include <system_error>

#include "base/background_thread.h"
#include "env/worker_pool.h"

namespace ashlar {

ThreadPool::~ThreadPool() {
  {
    std::unique_lock lock(mutex_);
    stopping_ = true;
    work_done_.wait(lock, [this] { return borrowed_threads_ == 0; });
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
    for (; shared_ != nullptr && borrowed_threads_ < wanted; ++borrowed_threads_) {
      shared_->submit([this] { help_as_borrowed_thread(); });
    }
    while (shared_ == nullptr && threads_.size() < wanted) {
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
  while (true) {
    work_there_.wait(lock, [&] { return stopping_ || find_unbegun_job() != nullptr; });
    if (stopping_) return;
    do_some(find_unbegun_job(), &lock);
  }
}

void ThreadPool::help_as_borrowed_thread() {
  std::unique_lock lock(mutex_);
  while (Job* const job = find_unbegun_job()) do_some(job, &lock);
  --borrowed_threads_;
  if (stopping_) work_done_.notify_all();
}

ThreadPool::Job* ThreadPool::find_unbegun_job() const {
  const auto found =
      std::ranges::find_if(jobs_, [](const Job* job) { return job->next < job->count; });
  return found == jobs_.end() ? nullptr : *found;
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
