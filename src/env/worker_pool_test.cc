#include "env/worker_pool.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <latch>
#include <memory>
#include <vector>

#include "env/env.h"
#include "env/serial_queue.h"
#include "env/shared_threads.h"
#include "env/thread_pool.h"

namespace ashlar::worker_pool_test {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;

TEST(WorkerPool, GrowsPastBlockedTasksAndShrinksWhenIdle) {
  constexpr std::size_t kTasks = 6;
  std::latch started(kTasks);
  std::latch released(1);
  TimerThread timers;
  WorkerPool pool(&timers, {.concurrency = 2, .idle_timeout = milliseconds(1)});
  EXPECT_EQ(pool.thread_count(), 0U);
  for (std::size_t i = 0; i < kTasks; ++i) {
    pool.submit([&] {
      started.count_down();
      released.wait();
    });
  }
  started.wait();
  EXPECT_EQ(pool.thread_count(), kTasks);
  released.count_down();
  const auto deadline = Timer::Clock::now() + std::chrono::minutes(1);
  while (pool.thread_count() > 1 && Timer::Clock::now() < deadline) {
    std::this_thread::sleep_for(milliseconds(1));
  }
  EXPECT_EQ(pool.thread_count(), 1U);
}

TEST(WorkerPool, KeepsItsMaximumAndFinishesItsTasksWhenDestroyed) {
  std::atomic<int> running{0};
  std::atomic<int> finished{0};
  TimerThread timers;
  {
    WorkerPool pool(&timers, {.concurrency = 1, .maximum_threads = 2});
    for (int i = 0; i < 4; ++i) {
      pool.submit([&] {
        EXPECT_LE(++running, 2);
        std::this_thread::sleep_for(milliseconds(50));  // long enough to count as stalled
        --running;
        ++finished;
      });
    }
  }
  EXPECT_EQ(finished, 4);
}

TEST(SerialQueue, RunsEachQueueInOrder) {
  constexpr int kQueues = 8;
  constexpr int kTasks = 500;
  std::latch finished(kQueues);
  std::vector<int> counts(kQueues);
  SharedThreads threads;
  std::deque<SerialQueue> queues;
  for (int i = 0; i < kQueues; ++i) queues.emplace_back(&threads.foreground);
  for (int task = 0; task < kTasks; ++task) {
    for (std::size_t i = 0; i < queues.size(); ++i) {
      queues[i].submit([&counts, i, task] { EXPECT_EQ(counts[i]++, task); });
    }
  }
  for (SerialQueue& queue : queues) queue.submit([&] { finished.count_down(); });
  finished.wait();
  EXPECT_EQ(counts, std::vector<int>(kQueues, kTasks));
}

TEST(SerialQueue, RunsDelayedTasksWhenDueAndDropsTheRestWhenStopped) {
  std::latch finished(2);
  SharedThreads threads;
  SerialQueue queue(&threads.foreground);
  const auto capture = std::make_shared<int>();
  const auto must_not_run = [capture = std::shared_ptr(capture)] { ADD_FAILURE(); };
  const auto owners = capture.use_count();
  const auto start = Timer::Clock::now();
  queue.submit_after(hours(1), must_not_run);
  for (const milliseconds delay : {milliseconds(20), milliseconds(5)}) {
    queue.submit_after(delay, [&, delay] {
      EXPECT_GE(Timer::Clock::now() - start, delay);
      finished.count_down();
    });
  }
  finished.wait();
  queue.stop();
  queue.submit(must_not_run);
  EXPECT_EQ(capture.use_count(), owners);
}

TEST(SerialQueue, StopsWithoutAFreeThread) {
  std::latch released(1);
  std::promise<void> other_ran;
  TimerThread timers;
  WorkerPool pool(&timers, {.maximum_threads = 1});
  SerialQueue queue(&pool);
  SerialQueue other(&pool);
  pool.submit([&] { released.wait(); });
  queue.submit([] { ADD_FAILURE(); });
  other.submit([&] { other_ran.set_value(); });
  const auto stopped = std::async(std::launch::async, [&] { queue.stop(); });
  EXPECT_EQ(stopped.wait_for(std::chrono::minutes(1)), std::future_status::ready);
  released.count_down();
  other_ran.get_future().wait();
}

TEST(SharedThreads, StalledLanesDoNotStopAnotherDatabase) {
  constexpr int kStalled = 8;
  std::latch released(1);
  std::promise<void> flushed;
  SharedThreads threads;
  std::deque<std::unique_ptr<Executor>> executors;
  for (int i = 0; i < kStalled; ++i) {
    executors.emplace_back(threads.new_executor())->submit(Lane::kFlush, [&] { released.wait(); });
  }
  executors.emplace_back(threads.new_executor())->submit(Lane::kFlush, [&] {
    flushed.set_value();
  });
  EXPECT_EQ(flushed.get_future().wait_for(std::chrono::minutes(1)), std::future_status::ready);
  released.count_down();
}

TEST(SharedThreads, AFlushDoesNotInheritThePriorityOfACompaction) {
  constexpr int kLowestPriority = 19;
  const int own = getpriority(PRIO_PROCESS, 0);
  std::promise<int> of_flush;
  SharedThreads threads;
  const std::unique_ptr<Executor> executor = threads.new_executor();
  executor->submit(Lane::kCompaction, [&] {
    EXPECT_GE(getpriority(PRIO_PROCESS, 0), std::min(own + 1, kLowestPriority));
    executor->submit(Lane::kFlush, [&] { of_flush.set_value(getpriority(PRIO_PROCESS, 0)); });
  });
  EXPECT_EQ(of_flush.get_future().get(), own);
}

TEST(SharedThreads, ParallelReadsBorrowThreads) {
  constexpr std::size_t kReads = 4;
  SharedThreads threads;
  ThreadPool readers(kReads, &threads.reads);
  for (int round = 0; round < 3; ++round) {
    std::latch all_running(kReads);
    readers.run(kReads, [&](std::size_t /*index*/) { all_running.arrive_and_wait(); });
  }
  EXPECT_GT(threads.reads.thread_count(), 0U);
}

}  // namespace
}  // namespace ashlar::worker_pool_test
