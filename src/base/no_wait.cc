#include "base/no_wait.h"

#include <utility>

namespace ashlar {
namespace {

constinit thread_local NoWaitScope* innermost_scope = nullptr;

}  // namespace

NoWaitScope::Suspension::Suspension() : suspended_(std::exchange(innermost_scope, nullptr)) {}

NoWaitScope::Suspension::~Suspension() {
  innermost_scope = suspended_;
}

NoWaitScope::NoWaitScope() : outer_(std::exchange(innermost_scope, this)) {}

NoWaitScope::~NoWaitScope() {
  innermost_scope = outer_;
}

bool NoWaitScope::is_active() {
  const NoWaitScope* const scope = innermost_scope;
  return scope != nullptr &&
         (scope->was_refused_ || scope->end_ == std::chrono::steady_clock::time_point::max() ||
          std::chrono::steady_clock::now() < scope->end_);
}

void NoWaitScope::end_now() {
  if (innermost_scope != nullptr) innermost_scope->end_at(std::chrono::steady_clock::now());
}

Status NoWaitScope::refuse() {
  if (innermost_scope != nullptr) innermost_scope->was_refused_ = true;
  return Status::busy("the read would wait for the disk");
}

}  // namespace ashlar
