#include "cluster_sim/tasks.h"

#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace ashlar::cluster_sim {
namespace {

struct ProcessCrash : std::exception {};

}  // namespace

struct Tasks::Task {
  void pass_turn(bool to_task) {
    const std::lock_guard lock(mutex);
    has_turn = to_task;
    changed.notify_one();
  }
  void await_turn(bool as_task) {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return has_turn == as_task; });
  }

  std::mutex mutex;
  std::condition_variable changed;
  bool has_turn = false;
  bool has_ended = false;
  std::thread thread;
};

class Tasks::TaskSignal final : public cluster::Signal {
 public:
  explicit TaskSignal(Tasks* tasks) : tasks_(*tasks) {}

  void set() override {
    is_set_ = true;
    for (const uint64_t number : std::exchange(waiting_, {}))
      wake(number, tasks_.hooks_.wake_delay());
  }

  bool wait_until(uint64_t deadline_ns, cluster::WaitKind /*kind*/) override {
    waiting_.push_back(tasks_.running_);
    while (!is_set_ && tasks_.hooks_.now_ns() < deadline_ns) {
      if (deadline_ns != UINT64_MAX) wake(tasks_.running_, deadline_ns - tasks_.hooks_.now_ns());
      tasks_.yield();
    }
    return is_set_;
  }

 private:
  void wake(uint64_t number, uint64_t delay) const {
    tasks_.hooks_.after(delay, [&tasks = tasks_, number] { tasks.resume(number); });
  }

  Tasks& tasks_;
  std::vector<uint64_t> waiting_;
  bool is_set_ = false;
};

void Tasks::start(std::function<void()> body) {
  Task& task = *(tasks_[++last_number_] = std::make_shared<Task>());
  task.thread = std::thread([&task, body = std::move(body)] {
    task.await_turn(true);
    try {
      body();
      task.has_ended = true;
    } catch (const ProcessCrash&) {
      task.has_ended = true;
    }
    task.pass_turn(false);
  });
  resume(last_number_);
}

std::shared_ptr<cluster::Signal> Tasks::new_signal() {
  return std::make_shared<TaskSignal>(this);
}

void Tasks::resume(uint64_t number) {
  const auto found = tasks_.find(number);
  if (found == tasks_.end()) return;
  Task& task = *found->second;
  running_ = number;
  task.pass_turn(true);
  task.await_turn(false);
  if (!task.has_ended) return;
  task.thread.join();
  tasks_.erase(found);
}

void Tasks::yield() {
  Task& task = *tasks_.at(running_);
  task.pass_turn(false);
  task.await_turn(true);
  if (has_crashed_) throw ProcessCrash();
}

void Tasks::crash() {
  has_crashed_ = true;
  while (!tasks_.empty()) resume(tasks_.begin()->first);
}

}  // namespace ashlar::cluster_sim
