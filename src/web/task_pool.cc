#include "web/task_pool.h"

#include <system_error>
#include <utility>

#include "base/background_thread.h"

namespace ashlar::web {

TaskPool::~TaskPool() {
  {
    const Locked lock(mutex_);
    is_stopping_ = true;
  }
  has_work_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

bool TaskPool::submit(std::function<void()> task) {
  const Locked lock(mutex_);
  const std::size_t tasks = queue_.size() + running_;
  if (tasks >= most_tasks_) return false;
  try {
    if (tasks >= threads_.size() && threads_.size() < most_threads_)
      threads_.push_back(start_background_thread([this] { work(); }));
  } catch (const std::system_error&) {
    if (threads_.empty()) return false;
  }
  queue_.push_back(std::move(task));
  has_work_.notify_one();
  return true;
}

void TaskPool::work() {
  UniqueLock lock(mutex_);
  while (true) {
    has_work_.wait(lock.native(),
                   [this]() ASHLAR_REQUIRES(mutex_) { return is_stopping_ || !queue_.empty(); });
    if (is_stopping_) return;
    std::function<void()> task = std::move(queue_.front());
    queue_.pop_front();
    ++running_;
    lock.unlock();
    std::exchange(task, nullptr)();
    lock.lock();
    --running_;
  }
}

}  // namespace ashlar::web
