#include "db/core/task.h"

#include <new>
#include <utility>

#include "base/best_effort.h"

namespace ashlar {
namespace {

// Lends a held mutex to a std::unique_lock. It is held again at the end, even after an exception.
class LentLock {
 public:
  explicit LentLock(std::mutex& mutex) : lock_(mutex, std::adopt_lock) {}
  ~LentLock() {
    const bool is_held = lock_.owns_lock();
    std::mutex* const mutex = lock_.release();
    if (!is_held) mutex->lock();
  }
  LentLock(const LentLock&) = delete;
  LentLock& operator=(const LentLock&) = delete;

  std::unique_lock<std::mutex>& get() { return lock_; }

 private:
  std::unique_lock<std::mutex> lock_;
};

}  // namespace

TaskRunner::TaskRunner(std::unique_ptr<Executor> executor, Hooks hooks)
    : hooks_(std::move(hooks)), executor_(std::move(executor)) {}

void TaskRunner::submit(Lane lane, std::chrono::milliseconds delay, std::function<void()> work) {
  try {
    enqueue(lane, delay, std::move(work));
  } catch (const std::bad_alloc&) {
    hooks_.out_of_memory();
    throw;
  }
}

void TaskRunner::enqueue(Lane lane, std::chrono::milliseconds delay, std::function<void()> work) {
  auto guarded = [this, work = std::move(work)] { run_guarded(work); };
  if (delay.count() == 0) {
    executor_->submit(lane, std::move(guarded));
  } else {
    executor_->submit_after(lane, delay, std::move(guarded));
  }
}

// On these threads there is nobody above who could be told otherwise.
void TaskRunner::run_guarded(const std::function<void()>& work) noexcept {
  try {
    work();
  } catch (const std::bad_alloc&) {
    hooks_.out_of_memory();
    // Otherwise the next write, or the next call that waits, schedules the work again.
    best_effort([&] {
      executor_->submit_after(Lane::kFlush, kJobRetryDelay, [this] { run_guarded(hooks_.resume); });
    });
  }
}

void TaskRunner::forget_scheduled() noexcept {
  for (Task* const task : tasks_) task->finish();
}

void TaskRunner::wait(Mutex& mutex, std::condition_variable& condition,
                      const std::function<bool()>& ready) const {
  LentLock lock(mutex.native());
  executor_->wait(lock.get(), condition, ready);
}

Task::Task(TaskRunner& runner, Lane lane, Rearm rearm, std::function<void()> work)
    : runner_(runner), lane_(lane), rearm_(rearm), work_(std::move(work)) {
  runner_.tasks_.push_back(this);
}

bool Task::schedule(std::chrono::milliseconds delay) {
  if (!claim()) return false;
  submit(delay);
  return true;
}

void Task::try_schedule(std::chrono::milliseconds delay) noexcept {
  if (!claim()) return;
  try {
    runner_.enqueue(lane_, delay, [this] { run(); });
  } catch (const std::bad_alloc&) {
    finish();
  }
}

void Task::submit(std::chrono::milliseconds delay) {
  runner_.submit(lane_, delay, [this] { run(); });
}

void Task::run() {
  if (rearm_ == Rearm::kAtStart) finish();
  work_();
}

}  // namespace ashlar
