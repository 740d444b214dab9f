#include "api/lock_wait.h"

#include <algorithm>

#include "env/env.h"
#include "env/posix/posix_env.h"
#include "version/file_names.h"

namespace ashlar {
namespace {

// Pauses are random and never grow, so every waiter has the same chance at each release. With
// exponential backoff, newcomers would overtake those that have waited longest.
constexpr uint64_t kLongestLockPauseMs = 16;

}  // namespace

LockWait::LockWait(std::string_view folder, const Options& options)
    : env_(options.env != nullptr ? *options.env : *real_env()),
      lock_path_(env_.absolute_path(join_path(folder, kLockFileName))),
      limit_(options.lock_wait),
      start_ns_(env_.monotonic_ns()) {}

std::chrono::milliseconds LockWait::remaining() const {
  return limit_ - std::chrono::milliseconds((env_.monotonic_ns() - start_ns_) / 1'000'000);
}

bool LockWait::should_retry(const Status& attempt) {
  if (!is_locked_out(attempt)) return false;
  auto left = remaining();
  if (left.count() <= 0) return false;
  // Polls the lock alone: a whole attempt costs more, and would repeat its warnings.
  do {
    const std::chrono::milliseconds pause(1 + env_.random() % kLongestLockPauseMs);
    env_.sleep(std::min(pause, left));
    left = remaining();
  } while (left.count() > 0 && is_locked_out(env_.lock(lock_path_).status()));
  return true;
}

}  // namespace ashlar
