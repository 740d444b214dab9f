#include "env/posix/writer_thread.h"

#include <utility>

namespace ashlar {

WriterThread::~WriterThread() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

void WriterThread::begin(std::function<Status()> task) {
  {
    const std::lock_guard lock(mutex_);
    if (!ended_.ok() || thrown_) return;
    tasks_.push_back(std::move(task));
  }
  changed_.notify_all();
}

Status WriterThread::end() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return tasks_.empty(); });
  if (thrown_) std::rethrow_exception(std::exchange(thrown_, nullptr));
  return std::exchange(ended_, Status());
}

void WriterThread::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return !tasks_.empty() || stopping_; });
    if (tasks_.empty()) return;
    const std::function<Status()> task = std::move(tasks_.front());
    lock.unlock();
    Status ended;
    std::exception_ptr thrown;
    try {
      ended = task();
    } catch (...) {
      thrown = std::current_exception();
    }
    lock.lock();
    ended_ = std::move(ended);
    thrown_ = std::move(thrown);
    tasks_.pop_front();
    if (!ended_.ok() || thrown_) tasks_.clear();
    if (tasks_.empty()) changed_.notify_all();
  }
}

}  // namespace ashlar
