#include "env/worker_pool.h"

#include <pthread.h>
#include <sys/resource.h>

#include <algorithm>
#include <exception>
#include <utility>

#include "base/background_thread.h"
#include "env/thread_scheduling.h"

namespace ashlar {
namespace {

constexpr std::chrono::milliseconds kTaskStallTime{10};
constexpr std::chrono::milliseconds kSupervisionInterval{5};

}  // namespace

WorkerPool::WorkerPool(TimerThread* timers, const Options& options)
    : timers_(*timers), options_(options), supervisor_(timers, [this] { supervise(); }) {}

WorkerPool::~WorkerPool() {
  UniqueLock lock(mutex_);
  while (!tasks_.empty() || idle_.size() < thread_count_) worker_idled_.wait(lock.native());
  is_stopping_ = true;
  lock.unlock();
  supervisor_.stop();
  for (Worker& worker : workers_) {
    worker.woken.notify_one();
    if (worker.thread.joinable()) worker.thread.join();
  }
}

std::size_t WorkerPool::thread_count() const {
  const Locked lock(mutex_);
  return thread_count_;
}

void WorkerPool::submit(std::function<void()> task, const void* owner) {
  UniqueLock lock(mutex_);
  tasks_.push_back({std::move(task), owner});
  if (Worker* const worker = activate_idle_worker()) {
    lock.unlock();
    worker->woken.notify_one();
  } else if (may_start_thread()) {
    supervisor_.set(Clock::now());
  } else if (active_count_ < options_.maximum_threads) {
    supervisor_.set(Clock::now() + kSupervisionInterval);
  }
}

bool WorkerPool::withdraw(const void* owner) {
  const Locked lock(mutex_);
  return std::erase_if(tasks_, [owner](const Queued& queued) { return queued.owner == owner; }) > 0;
}

void WorkerPool::supervise() {
  const Locked lock(mutex_);
  if (tasks_.empty()) return;
  const Clock::time_point now = Clock::now();
  std::size_t ready_count = 0;
  for (Worker& worker : workers_) {
    if (worker.state == Worker::State::kReady) ++ready_count;
    if (worker.state == Worker::State::kRunning && now - worker.task_begun >= kTaskStallTime) {
      worker.state = Worker::State::kStalled;
      --active_count_;
    }
  }
  for (; ready_count < tasks_.size(); ++ready_count) {
    if (Worker* const worker = activate_idle_worker()) {
      worker->woken.notify_one();
    } else if (!may_start_thread() || !try_start_thread()) {
      break;
    }
  }
  supervisor_.set(now + kSupervisionInterval);
}

WorkerPool::Worker* WorkerPool::activate_idle_worker() {
  if (idle_.empty() || active_count_ >= options_.concurrency) return nullptr;
  Worker* const worker = idle_.back();
  idle_.pop_back();
  worker->state = Worker::State::kReady;
  ++active_count_;
  return worker;
}

bool WorkerPool::may_start_thread() const {
  return active_count_ < options_.concurrency && thread_count_ < options_.maximum_threads;
}

void WorkerPool::start_first_thread() {
  const Locked lock(mutex_);
  start_thread(start_shared_thread);
}

void WorkerPool::start_thread(std::thread (*start)(std::function<void()>)) {
  const auto exited = std::ranges::find(workers_, Worker::State::kExited, &Worker::state);
  Worker* const worker = exited != workers_.end() ? &*exited : &workers_.emplace_back();
  idle_.reserve(workers_.size());
  if (worker->thread.joinable()) worker->thread.join();
  worker->thread = start([this, worker] { work(worker); });
  worker->state = Worker::State::kReady;
  ++thread_count_;
  ++active_count_;
}

bool WorkerPool::try_start_thread() {
  try {
    start_thread(start_background_thread);
  } catch (const std::exception&) {
    return false;  // the existing threads do the work, and the supervisor tries again
  }
  return true;
}

void WorkerPool::work(Worker* worker) {
  pthread_setname_np(pthread_self(), options_.thread_name);
  // Linux keeps a priority for each thread.
  if (options_.niceness != 0) {
    setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + options_.niceness);
  }
  UniqueLock lock(mutex_);
  do {
    while (!tasks_.empty()) run_next_task(worker);
  } while (wait_for_work(worker, lock.native()));
  std::erase(idle_, worker);
  worker->state = Worker::State::kExited;
  --thread_count_;
}

void WorkerPool::run_next_task(Worker* worker) {
  std::function<void()> task = std::move(tasks_.front().task);
  tasks_.pop_front();
  worker->state = Worker::State::kRunning;
  worker->task_begun = Clock::now();
  {
    const Unlocked unlocked(mutex_);
    task();
    task = nullptr;  // its captures may take locks when they are destroyed
  }
  if (worker->state == Worker::State::kStalled) ++active_count_;
}

bool WorkerPool::wait_for_work(Worker* worker, std::unique_lock<std::mutex>& lock) {
  worker->state = Worker::State::kIdle;
  --active_count_;
  idle_.push_back(worker);
  worker_idled_.notify_one();
  const auto is_woken = [&]() ASHLAR_REQUIRES(mutex_) {
    return worker->state != Worker::State::kIdle || is_stopping_;
  };
  if (thread_count_ > 1) worker->woken.wait_for(lock, options_.idle_timeout, is_woken);
  if (thread_count_ == 1) worker->woken.wait(lock, is_woken);
  return worker->state != Worker::State::kIdle;
}

}  // namespace ashlar
