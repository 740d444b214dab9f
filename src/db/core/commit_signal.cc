#include "db/core/commit_signal.h"

#include <algorithm>

namespace ashlar {

void CommitSignal::wake() {
  {
    const Locked lock(mutex_);
    is_awaited_ = false;
  }
  changed_.notify_all();
}

bool CommitSignal::wait_for(std::chrono::nanoseconds timeout,
                            const std::function<bool()>& is_ready) {
  // A commit has no fence between its store and notify(), so it can miss a flag that is set at that
  // moment. The first wait after setting it is therefore short.
  constexpr std::chrono::nanoseconds kFirstWait = std::chrono::milliseconds(1);
  constexpr std::chrono::nanoseconds kMaximumCommitWait = std::chrono::hours(1);
  const auto start = std::chrono::steady_clock::now();
  UniqueLock lock(mutex_);
  for (bool is_first = true;;) {
    if (!is_awaited_.exchange(true)) is_first = true;
    if (is_ready()) return true;
    const std::chrono::nanoseconds left = timeout - (std::chrono::steady_clock::now() - start);
    if (left.count() <= 0) return false;
    const auto woken = changed_.wait_for(
        lock.native(), std::min(left, is_first ? kFirstWait : kMaximumCommitWait));
    is_first = woken == std::cv_status::no_timeout;
  }
}

}  // namespace ashlar
