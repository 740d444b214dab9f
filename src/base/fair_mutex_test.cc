#include "base/fair_mutex.h"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>
#include <vector>

namespace ashlar {
namespace {

TEST(FairMutex, IsTriedInVainOnlyWhileItIsHeld) {
  FairMutex mutex;
  std::unique_lock lock(mutex, std::try_to_lock);
  ASSERT_TRUE(lock.owns_lock());
  EXPECT_FALSE(mutex.try_lock());
  lock.unlock();
  EXPECT_TRUE(mutex.try_lock());
}

TEST(FairMutex, GoesToWhoHasWaitedLongBeforeItsHolderHasItAgain) {
  FairMutex mutex;
  for (int round = 0; round < 20; ++round) {
    bool other_had_it = false;
    mutex.lock();
    std::thread other([&] {
      const std::lock_guard lock(mutex);
      other_had_it = true;
    });
    while (!mutex.is_claimed()) std::this_thread::yield();
    mutex.unlock();
    const std::lock_guard again(mutex);
    EXPECT_TRUE(other_had_it);
    EXPECT_FALSE(mutex.is_claimed());
    other.join();
  }
}

TEST(FairMutex, LetsOneInAtATimeAndLeavesNobodyInLine) {
  constexpr int kThreads = 16;
  constexpr int kTurns = 2000;
  FairMutex mutex;
  int count = 0;
  std::vector<std::thread> threads;
  for (int i = 0; i < kThreads; ++i) {
    threads.emplace_back([&] {
      for (int turn = 0; turn < kTurns; ++turn) {
        const std::lock_guard lock(mutex);
        const int before = count;
        if (turn % 400 == 0) std::this_thread::sleep_for(std::chrono::microseconds(turn));
        count = before + 1;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(count, kThreads * kTurns);
  EXPECT_TRUE(mutex.try_lock());
}

}  // namespace
}  // namespace ashlar
