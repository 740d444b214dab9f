#include "types/allowance.h"

#include <string>

namespace ashlar::redis {

Status Allowance::refuse_steps() {
  if (is_cancelled()) return Status::aborted("the command was cancelled");
  exhausted_ = true;
  steps_left_ = 0;
  return Status::busy("the command takes too long for this thread");
}

Status Allowance::refuse_memory() const {
  return Status::too_large("the command needs more than " + std::to_string(memory_limit_) +
                           " bytes of memory; work in smaller parts, or raise client-memory");
}

}  // namespace ashlar::redis
