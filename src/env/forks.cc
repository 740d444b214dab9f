#include "env/forks.h"

#include <pthread.h>

#include <atomic>

#include "base/anchor.h"

namespace ashlar {

unsigned fork_count() noexcept {
  return anchor::process.forks.load(std::memory_order_relaxed);
}

// Each copy of the library counts a fork, so only the equality of two counts has a meaning.
unsigned watch_forks() {
  static const int watched = pthread_atfork(
      nullptr, nullptr, [] { anchor::process.forks.fetch_add(1, std::memory_order_relaxed); });
  static_cast<void>(watched);  // without memory for it they are not counted
  return fork_count();
}

}  // namespace ashlar
