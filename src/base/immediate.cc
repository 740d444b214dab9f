#include "base/immediate.h"

#include <chrono>
#include <utility>

#include "ashlar/immediate.h"
#include "base/no_wait.h"

namespace ashlar {
namespace {

// Several times the cost of a change of threads. A call that needs more has wasted this much.
constexpr std::chrono::microseconds kImmediateTime{250};

struct ImmediateRun {
  ImmediateRun() = default;
  ~ImmediateRun() { current = outer; }
  ImmediateRun(const ImmediateRun&) = delete;
  ImmediateRun& operator=(const ImmediateRun&) = delete;

  static inline thread_local constinit ImmediateRun* current = nullptr;
  ImmediateRun* const outer = std::exchange(current, this);
  NoWaitScope no_wait;
  std::chrono::steady_clock::time_point end{};
  bool was_refused = false;
};

}  // namespace

bool run_immediately(void (*calls)(const void* context), const void* context) {
  ImmediateRun run;  // NOLINT(misc-const-correctness): the checks change it
  calls(context);
  return !run.was_refused && !run.no_wait.was_refused();
}

bool immediate::is_active() {
  return ImmediateRun::current != nullptr;
}

Status immediate::check_wait() {
  if (!is_active()) return {};
  ImmediateRun::current->was_refused = true;
  return Status::busy("the call cannot be answered at once");
}

Status immediate::check_time() {
  ImmediateRun* const run = ImmediateRun::current;
  if (run == nullptr) return {};
  const auto now = std::chrono::steady_clock::now();
  if (run->end == std::chrono::steady_clock::time_point()) run->end = now + kImmediateTime;
  return now < run->end ? Status() : check_wait();
}

}  // namespace ashlar
