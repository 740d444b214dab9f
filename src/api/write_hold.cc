#include "ashlar/write_hold.h"

#include <utility>

#include "ashlar/warnings.h"

namespace ashlar {
namespace {

thread_local constinit WriteHold* innermost_write_hold = nullptr;

}  // namespace

WriteHold::WriteHold(bool is_active)
    : outer_(std::exchange(innermost_write_hold, this)), is_active_(is_active) {}

WriteHold::~WriteHold() {
  innermost_write_hold = outer_;
}

Status WriteHold::check() {
  WriteHold* const hold = innermost_write_hold;
  WarningScope* const scope = WarningScope::current();
  if (hold == nullptr || !hold->is_active_ || scope == nullptr || scope->warnings().empty())
    return {};
  hold->has_held_ = true;
  return Status::aborted("the write was held back for a warning");
}

}  // namespace ashlar
