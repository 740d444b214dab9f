#include "env/forks.h"

#include <pthread.h>

#include <atomic>

namespace ashlar {
namespace {

std::atomic<unsigned> fork_counter{0};

}  // namespace

unsigned fork_count() noexcept {
  return fork_counter.load(std::memory_order_relaxed);
}

unsigned watch_forks() {
  static const int watched = pthread_atfork(
      nullptr, nullptr, [] { fork_counter.fetch_add(1, std::memory_order_relaxed); });
  static_cast<void>(watched);  // without memory for it they are not counted
  return fork_count();
}

}  // namespace ashlar
