// Bounds the memory of the replies that a node makes for other nodes.
#pragma once

#include <functional>
#include <iterator>
#include <list>
#include <utility>

#include "cluster/link/call_hub.h"

namespace ashlar::cluster {

// A reply's size is unknown until it is made. So the work for a call waits while its link has much
// to send, or while enough work is under way on other threads.
//
// Threads: one event loop.
class ReplyPacer {
 public:
  // The shares of the work under way, by the size of the reply that it may make.
  enum Weight : unsigned char { kOnLoop = 0, kSmall = 1, kUnknown = 16, kLarge = 32 };

  // If so, the caller has to release() the weight once the reply is sent.
  bool try_take(const CallHub::Caller& from, Weight weight) {
    if (from.is_backlogged() || (weight != kOnLoop && taken_ >= kBudget)) return false;
    taken_ += weight;
    return true;
  }
  // Calls the task, now or later, with the weight taken.
  void run(const CallHub::Caller& from, Weight weight, std::function<void()> task) {
    try_take(from, weight) ? task() : waiting_.push_back({from, weight, std::move(task)});
  }
  void release(Weight weight) {
    taken_ -= weight;
    resume();
  }
  // After a link has sent its backlog, or was closed.
  void resume() {
    if (waiting_.empty() || std::exchange(is_resuming_, true)) return;
    for (auto next = waiting_.begin(); next != waiting_.end();) {
      const bool runs = try_take(next->from, next->weight);
      if (runs) next->task();
      next = runs ? waiting_.erase(next) : std::next(next);
    }
    is_resuming_ = false;
  }

 private:
  static constexpr int kBudget = 64;
  struct Waiting {
    CallHub::Caller from;
    Weight weight;
    std::function<void()> task;
  };

  std::list<Waiting> waiting_;
  int taken_ = 0;
  bool is_resuming_ = false;
};

}  // namespace ashlar::cluster
