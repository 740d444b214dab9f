// Applies a handle's timeout to each whole call.
#pragma once

#include <atomic>
#include <chrono>

#include "base/mutex.h"
#include "base/try.h"
#include "base/wait_limit.h"

namespace ashlar::remote {

// A call's time in its caller's queue counts only if the other side has timed out meanwhile. So a
// long queue to a healthy server fails nothing, and one to a frozen server fails within one
// timeout.
//
// Threads: any.
class CallTimer {
 public:
  // Zero means no timeout.
  explicit CallTimer(std::chrono::milliseconds timeout) : timeout_(timeout) {}

  // Returns call(since) under a WaitLimit that counts from `since`.
  template <typename Function>
  auto run(const Function& call) -> decltype(call(CallScope::Time())) {
    ASHLAR_TRY_ASSIGN(const CallScope::Time since, start());
    const WaitLimit limit(timeout_, since);
    auto outcome = call(since);
    finish(status_of(outcome), since);
    return outcome;
  }

 private:
  Result<CallScope::Time> start();
  void finish(const Status& outcome, CallScope::Time since);
  bool is_used_up(CallScope::Time since) const;

  const std::chrono::milliseconds timeout_;
  std::atomic<bool> has_timed_out_{false};  // the last call that ended
  Mutex mutex_;
  Status refusal_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar::remote
