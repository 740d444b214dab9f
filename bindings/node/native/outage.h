// Fails the calls that were waiting when a holder or server did not answer.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>

#include "js.h"

namespace ashlar::node {

// Queued calls run one after another, so the hundredth would otherwise fail only after a hundred
// timeouts. A call that is made after the failure tries again.
//
// Threads: any, once the timeout is set.
class OutageGuard {
 public:
  using Clock = std::chrono::steady_clock;

  // Without a timeout, run() only calls its function.
  void set_timeout(std::chrono::milliseconds timeout) { timeout_ = timeout; }
  // The number of timeouts so far. A call reads it when it is made, and passes it to run().
  unsigned count() const { return count_; }

  template <typename Function>
  auto run(unsigned count_at_call, const Function& function) {
    if (timeout_.count() == 0) return function();
    if (count_at_call != count_) require(*refusal_.load());
    const Clock::time_point start = Clock::now();
    try {
      return function();
    } catch (const Failure& failure) {
      if (Clock::now() - start >= timeout_ / 2) note_slow_failure(failure.status);
      throw;
    }
  }

 private:
  void note_slow_failure(const Status& status) {
    const StatusCode code = status.is(StatusCode::kUncertain) ? StatusCode::kBusy : status.code();
    if (code != StatusCode::kBusy && code != StatusCode::kIoError) return;
    refusal_ = std::make_shared<const Status>(
        code, "this call was not sent, because an earlier one failed (" +
                  std::string(status.message()) + ")");
    ++count_;
  }

  std::chrono::milliseconds timeout_{0};
  std::atomic<std::shared_ptr<const Status>> refusal_;
  std::atomic<unsigned> count_ = 0;
};

}  // namespace ashlar::node
