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
  return innermost_scope != nullptr;
}

Status NoWaitScope::refuse() {
  if (innermost_scope != nullptr) innermost_scope->was_refused_ = true;
  return Status::busy("the read would wait for the disk");
}

}  // namespace ashlar
