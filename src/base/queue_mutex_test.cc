#include "base/queue_mutex.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

namespace ashlar {
namespace {

TEST(QueueMutex, ADetachedLockExcludesItsTakerUntilAnyThreadUnlocksIt) {
  QueueMutex mutex;
  mutex.lock();
  mutex.detach();
  EXPECT_FALSE(mutex.is_held_by_this_thread());
  EXPECT_FALSE(mutex.try_lock());
  EXPECT_FALSE(mutex.try_lock_for(std::chrono::milliseconds(1)));
  std::thread other([&] { mutex.unlock(); });
  mutex.lock();
  EXPECT_TRUE(mutex.is_held_by_this_thread());
  mutex.unlock();
  other.join();
}

TEST(QueueMutex, ExcludesOtherThreadsWhetherTheyGiveUpOrNot) {
  constexpr int kRounds = 500;
  QueueMutex mutex;
  int count = 0;
  const auto add = [&](bool is_patient) {
    for (int done = 0; done < kRounds;) {
      if (is_patient) mutex.lock();
      if (!is_patient && !mutex.try_lock_for(std::chrono::milliseconds(0))) continue;
      ++count;
      ++done;
      mutex.unlock();
    }
  };
  std::vector<std::thread> threads;
  for (const bool is_patient : {true, true, false, false}) threads.emplace_back(add, is_patient);
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(count, 4 * kRounds);
}

TEST(QueueMutex, AWaiterGetsItFromAHolderThatLocksAgainAtOnce) {
  QueueMutex mutex;
  std::atomic<bool> was_held{false};
  mutex.lock();
  std::thread waiter([&] {
    const std::lock_guard lock(mutex);
    was_held = true;
  });
  int rounds = 0;
  for (; !was_held && rounds < 1'000; ++rounds) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    mutex.unlock();
    mutex.lock();
  }
  EXPECT_TRUE(was_held);
  mutex.unlock();
  waiter.join();
}

TEST(QueueMutex, ATimedWaitFailsForItsHolderAndLeavesTheQueue) {
  QueueMutex mutex;
  ASSERT_TRUE(mutex.try_lock());
  EXPECT_TRUE(mutex.is_held_by_this_thread());
  EXPECT_FALSE(mutex.try_lock_for(std::chrono::hours(1)));
  std::thread([&] {
    EXPECT_FALSE(mutex.is_held_by_this_thread());
    EXPECT_FALSE(mutex.try_lock());
    EXPECT_FALSE(mutex.try_lock_for(std::chrono::milliseconds(1)));
  }).join();
  mutex.unlock();
  EXPECT_TRUE(mutex.try_lock());
  mutex.unlock();
}

}  // namespace
}  // namespace ashlar
