#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <mutex>
#include <thread>

#include "harness/keys.h"
#include "harness/values.h"
#include "limits/limits.h"
#include "limits/timing.h"

namespace kvb {
namespace {

template <typename Call>
void print_call(std::string_view what, const Call& call) {
  print_limit(what, best_mean_ns(2'000'000, call), "ns");
}

// By futex(2) itself: std::atomic::wait() stays awake for a while.
double hand_over_ns() {
  constexpr int kRounds = 100'000;
  std::atomic<int> turn = 0;
  const auto take_turn = [&](int own) {
    const int other = 1 - own;
    while (turn != own) syscall(SYS_futex, &turn, FUTEX_WAIT_PRIVATE, other, nullptr);
    turn = other;
    syscall(SYS_futex, &turn, FUTEX_WAKE_PRIVATE, 1);
  };
  const std::jthread partner([&] {
    for (int round = 0; round < kRounds; ++round) take_turn(1);
  });
  return mean_ns(kRounds, [&](std::size_t) { take_turn(0); });
}

void print_harness_costs() {
  const Keys keys(5'000'000, 42, KeyShape::kDecimal);
  const Values values(100, false);
  Keys::Buffer key;
  char value[100];
  const auto use_all = [](std::string_view bytes) {
    use(reinterpret_cast<uintptr_t>(bytes.data()));
  };
  print_call("harness: make a key",
             [&](std::size_t i) { use_all(keys.make(keys.number_of(i), &key)); });
  print_call("harness: make a 100 B value",
             [&](std::size_t i) { use_all(values.make(i, 0, value)); });
  const std::string_view made = values.make(5, 0, value);
  print_call("harness: check a 100 B value (in L1)",
             [&](std::size_t) { use(values.belongs_to(5, made)); });
}

}  // namespace

void print_processor_limits() {
  print_limit("a tick", tick_ns(), "ns");
  print_call("reading the ticks", [](std::size_t) { use(now_ticks()); });
  print_call("clock_gettime(MONOTONIC)", [](std::size_t) { use(now_s()); });
  print_call("a syscall (getppid)", [](std::size_t) { use(getppid()); });
  // Before the mutex, which is cheaper in a process that never had a second thread.
  print_limit("futex hand-over to another thread and back", hand_over_ns(), "ns");
  std::mutex mutex;
  print_call("mutex lock + unlock, uncontended",
             [&](std::size_t) { const std::lock_guard lock(mutex); });
  std::atomic<uint64_t> counter = 0;
  print_call("atomic fetch_add, uncontended", [&](std::size_t) { use(counter++); });
  print_harness_costs();
}

}  // namespace kvb
