#include "remote/call_timer.h"

#include <algorithm>
#include <string>

#include "base/immediate.h"

namespace ashlar::remote {

// A write that is sent in its last moment would only become uncertain.
bool CallTimer::is_used_up(CallScope::Time since) const {
  const std::chrono::microseconds timeout = timeout_;
  return timeout.count() > 0 && std::chrono::steady_clock::now() - since >= timeout * 3 / 4;
}

Result<CallScope::Time> CallTimer::start() {
  ASHLAR_TRY(immediate::check_wait());
  const CallScope::Time now = std::chrono::steady_clock::now();
  if (!has_timed_out_) return now;
  const CallScope::Time since = std::min(now, CallScope::queued_at());
  if (!is_used_up(since)) return since;
  const Locked lock(mutex_);
  return refusal_;
}

void CallTimer::finish(const Status& outcome, CallScope::Time since) {
  const StatusCode code = outcome.is(StatusCode::kUncertain) ? StatusCode::kBusy : outcome.code();
  if ((code == StatusCode::kBusy || code == StatusCode::kIoError) && is_used_up(since)) {
    const Locked lock(mutex_);
    refusal_ = Status(code, "this call was not sent, because an earlier one failed (" +
                                std::string(outcome.message()) + ")");
    has_timed_out_ = true;
  } else if (has_timed_out_) {
    has_timed_out_ = false;
  }
}

}  // namespace ashlar::remote
