#include "base/wait_limit.h"

#include <string>
#include <utility>

#include "base/anchor.h"

namespace ashlar {
namespace {

thread_local constinit WaitLimit* innermost_limit = nullptr;

}  // namespace

CallScope::CallScope(bool (*keep_waiting)(), Time queued_at)
    : keep_waiting_(keep_waiting),
      queued_at_(queued_at),
      outer_(std::exchange(anchor::thread.innermost_call_scope, this)) {}

CallScope::~CallScope() {
  anchor::thread.innermost_call_scope = outer_;
}

bool CallScope::is_interrupted() {
  const CallScope* const scope = anchor::thread.innermost_call_scope;
  return scope != nullptr && scope->keep_waiting_ != nullptr && !scope->keep_waiting_();
}

CallScope::Time CallScope::queued_at() {
  const CallScope* const scope = anchor::thread.innermost_call_scope;
  return scope != nullptr ? scope->queued_at_ : Time::max();
}

WaitLimit::WaitLimit(Timeout timeout, CallScope::Time since)
    : timeout_(timeout), since_(since), outer_(std::exchange(innermost_limit, this)) {}

WaitLimit::WaitLimit(Timeout timeout) : WaitLimit(timeout, std::chrono::steady_clock::now()) {
  is_step_ = true;
}

WaitLimit::~WaitLimit() {
  innermost_limit = outer_;
}

const WaitLimit* WaitLimit::nearest() {
  const WaitLimit* found = nullptr;
  for (const WaitLimit* each = innermost_limit; each != nullptr;
       each = each->is_step_ ? each->outer_ : nullptr) {
    if (each->timeout_.count() > 0 && (found == nullptr || each->end() < found->end()))
      found = each;
  }
  return found;
}

WaitLimit::Timeout WaitLimit::left() {
  const WaitLimit* const limit = nearest();
  if (limit == nullptr) return Timeout::max();
  return std::chrono::ceil<Timeout>(limit->end() - std::chrono::steady_clock::now());
}

Status WaitLimit::check() {
  if (CallScope::is_interrupted()) return Status::aborted("the wait was interrupted");
  const WaitLimit* const limit = nearest();
  if (limit == nullptr || std::chrono::steady_clock::now() < limit->end()) return {};
  return Status::io_error("no answer for " + std::to_string(limit->timeout_.count()) + " ms");
}

void WaitLimit::renew() {
  if (innermost_limit != nullptr) innermost_limit->since_ = std::chrono::steady_clock::now();
}

}  // namespace ashlar
