// How long the calling thread may still wait for another process.
#pragma once

#include <chrono>

#include "ashlar/call_scope.h"

namespace ashlar {

// One call may resolve a name, connect, log in, send and retry. Each of those waits checks the
// thread's limit, so that their timeouts do not add up. A timeout of zero means none.
class WaitLimit {
 public:
  using Timeout = std::chrono::milliseconds;

  // For a whole call.
  WaitLimit(Timeout timeout, CallScope::Time since);
  // For a step, which the call's limit also ends.
  explicit WaitLimit(Timeout timeout);
  ~WaitLimit();
  WaitLimit(const WaitLimit&) = delete;
  WaitLimit& operator=(const WaitLimit&) = delete;

  // kAborted if the CallScope interrupts the wait, and kIoError if the time is up.
  static Status check();
  // Timeout::max() without a limit.
  static Timeout left();
  // The other side has answered, so the innermost limit starts again.
  static void renew();

 private:
  static const WaitLimit* nearest();
  CallScope::Time end() const { return since_ + timeout_; }

  const Timeout timeout_;
  CallScope::Time since_;
  WaitLimit* const outer_;
  bool is_step_ = false;
};

}  // namespace ashlar
