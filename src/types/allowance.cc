#include "types/allowance.h"

#include <string>

namespace ashlar::redis {

Allowance Allowance::polling(const std::function<bool()>* go_on) {
  Allowance allowance(0);
  allowance.go_on_ = go_on;
  return allowance;
}

Status Allowance::renew_or_refuse() {
  constexpr uint64_t kStepsBetweenPolls = 1024;
  if (is_cancelled()) return Status::aborted("the command was cancelled");
  if (go_on_ != nullptr) {
    steps_left_ = (*go_on_)() ? kStepsBetweenPolls : 0;
    return steps_left_ > 0 ? Status() : Status::aborted("the call was stopped");
  }
  exhausted_ = true;
  steps_left_ = 0;
  return Status::busy("the command takes too long for this thread");
}

Status Allowance::refuse_memory() const {
  return Status::too_large("the command needs more than " + std::to_string(memory_limit_) +
                           " bytes of memory; work in smaller parts, or raise client-memory");
}

}  // namespace ashlar::redis
