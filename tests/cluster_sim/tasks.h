// Runs code that waits, such as a gateway's transactions, as events of a simulated process.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "cluster/link/signal.h"
#include "cluster_sim/world.h"

namespace ashlar::cluster_sim {

// Each task has a thread, but runs only while the world's thread waits for it.
//
// Threads: the world's, or the running task's.
class Tasks {
 public:
  struct Hooks {
    std::function<uint64_t()> now_ns;
    std::function<void(uint64_t delay, World::Event)> after;
    std::function<uint64_t()> wake_delay;  // a thread may be slow to take its next step
  };

  explicit Tasks(Hooks hooks) : hooks_(std::move(hooks)) {}
  ~Tasks() { crash(); }

  // Inside an event. Returns when the task waits or has ended.
  void start(std::function<void()> body);
  std::shared_ptr<cluster::Signal> new_signal();
  bool empty() const { return tasks_.empty(); }
  // Unwinds all tasks from their waits.
  void crash();

 private:
  struct Task;
  class TaskSignal;

  // Does nothing if the task has ended.
  void resume(uint64_t number);
  void yield();

  const Hooks hooks_;
  std::map<uint64_t, std::shared_ptr<Task>> tasks_;
  uint64_t last_number_ = 0;
  uint64_t running_ = 0;
  bool has_crashed_ = false;
};

}  // namespace ashlar::cluster_sim
