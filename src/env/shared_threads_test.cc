#include "env/shared_threads.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <ctime>
#include <memory>
#include <thread>
#include <vector>

#include "env/env.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

// Something that a task reports and a test waits for.
struct Board {
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<int> notes;

  void add(int note) {
    const std::lock_guard lock(mutex);
    notes.push_back(note);
    changed.notify_all();
  }
  void wait_for(Executor* executor, std::size_t count) {
    std::unique_lock lock(mutex);
    executor->wait(lock, changed, [&] { return notes.size() >= count; });
  }
};

TEST(ProcessExecutor, LaneRunsItsTasksInTheOrderSubmitted) {
  Board board;
  const auto executor = new_process_executor();
  std::vector<int> expected;
  for (int i = 0; i < 200; ++i) {
    executor->submit(Lane::kFlush, [&board, i] { board.add(i); });
    expected.push_back(i);
  }
  board.wait_for(executor.get(), expected.size());
  EXPECT_EQ(board.notes, expected);
}

TEST(ProcessExecutor, LanesRunSideBySide) {
  Board board;
  const auto executor = new_process_executor();
  // Each waits for the other, which would never end on one thread.
  executor->submit(Lane::kFlush, [&] {
    board.wait_for(executor.get(), 1);
    board.add(2);
  });
  executor->submit(Lane::kCompaction, [&] {
    board.add(1);
    board.wait_for(executor.get(), 2);
    board.add(3);
  });
  board.wait_for(executor.get(), 3);
  EXPECT_THAT(board.notes, ElementsAre(1, 2, 3));
}

TEST(ProcessExecutor, DelayedTaskRunsNotBeforeItsTimeAndHoldsNobodyUp) {
  Board board;
  const auto executor = new_process_executor();
  const auto begin = std::chrono::steady_clock::now();
  executor->submit_after(Lane::kLog, 60ms, [&] { board.add(2); });
  executor->submit_after(Lane::kLog, 30ms, [&] { board.add(1); });
  executor->submit(Lane::kLog, [&] { board.add(0); });
  board.wait_for(executor.get(), 1);
  board.wait_for(executor.get(), 3);
  EXPECT_GE(std::chrono::steady_clock::now() - begin, 60ms);
  EXPECT_THAT(board.notes, ElementsAre(0, 1, 2));
}

TEST(ProcessExecutor, StopDropsWhatHasNotBegunAndWaitsForWhatHas) {
  Board board;
  std::atomic<bool> done = false;
  const auto held = std::make_shared<int>(0);
  const auto executor = new_process_executor();
  executor->submit(Lane::kFlush, [&] {
    board.add(1);
    std::this_thread::sleep_for(30ms);
    done = true;
  });
  executor->submit(Lane::kFlush, [&board, held] { board.add(2); });
  executor->submit_after(Lane::kLog, 1h, [&board, held] { board.add(3); });
  board.wait_for(executor.get(), 1);
  executor->stop();
  EXPECT_TRUE(done);
  EXPECT_EQ(held.use_count(), 1);  // dropped tasks let go of what they held
  executor->submit(Lane::kFlush, [&] { board.add(4); });
  executor->submit_after(Lane::kFlush, 0ms, [&] { board.add(5); });
  executor->stop();
  EXPECT_THAT(board.notes, ElementsAre(1));
}

TEST(ProcessExecutor, MergesGiveWayToTheApplicationButNotWhatWritersWaitFor) {
  Board board;
  const auto executor = new_process_executor();
  const int own = getpriority(PRIO_PROCESS, 0);
  const auto note = [&board, own] { board.add(getpriority(PRIO_PROCESS, 0) - own); };
  executor->submit(Lane::kMaintenance, [&] {
    note();
    executor->submit(Lane::kFlush, [&] {
      note();
      executor->submit(Lane::kLog, [&] {
        note();
        executor->submit(Lane::kCompaction, note);
      });
    });
  });
  board.wait_for(executor.get(), 4);
  constexpr int kLowest = 19;
  const int more = std::min(5, kLowest - own);
  EXPECT_THAT(board.notes, ElementsAre(more, 0, 0, more));
}

TEST(ProcessExecutor, ThreadsTakeTheSchedulingOfTheMainThread) {
  const auto describe = [] {
    cpu_set_t allowed{};
    sched_getaffinity(0, sizeof(allowed), &allowed);
    return 100 * CPU_COUNT(&allowed) + static_cast<int>(syscall(SYS_sched_getscheduler, 0));
  };
  Board board;
  std::unique_ptr<Executor> executor;
  std::thread([&] {
    cpu_set_t one{};
    CPU_SET(sched_getcpu(), &one);
    EXPECT_EQ(sched_setaffinity(0, sizeof(one), &one), 0);
    const sched_param parameters{};
    EXPECT_EQ(pthread_setschedparam(pthread_self(), SCHED_BATCH, &parameters), 0);
    executor = new_process_executor();
  }).join();
  // The first blocks the pool's first thread, so the timer thread starts one for the second.
  for (const Lane lane : {Lane::kLog, Lane::kLogFiles}) {
    executor->submit(lane, [&] {
      board.add(describe());
      board.wait_for(executor.get(), 2);
    });
  }
  board.wait_for(executor.get(), 2);
  executor->stop();
  EXPECT_THAT(board.notes, ElementsAre(describe(), describe()));
}

TEST(ProcessExecutor, ALowPriorityThreadPassesItsPriorityToNoOtherDatabase) {
  const int own = getpriority(PRIO_PROCESS, 0);
  std::unique_ptr<Executor> first;
  std::thread([&] {
    constexpr int kNobody = 65534;
    syscall(SYS_setresuid, kNobody, kNobody, kNobody);  // this thread cannot raise a priority
    EXPECT_EQ(setpriority(PRIO_PROCESS, 0, own + 3), 0);
    first = new_process_executor();
  }).join();
  Board board;
  const auto second = new_process_executor();
  second->submit(Lane::kFlush, [&] { board.add(getpriority(PRIO_PROCESS, 0)); });
  board.wait_for(second.get(), 1);
  EXPECT_THAT(board.notes, ElementsAre(own));
}

TEST(ProcessExecutor, IdleLanesUseNoProcessor) {
  Board board;
  const auto executor = new_process_executor();
  executor->submit(Lane::kLog, [&] { board.add(1); });
  executor->submit_after(Lane::kMaintenance, 1h, [] {});
  board.wait_for(executor.get(), 1);
  const std::clock_t before = std::clock();
  std::this_thread::sleep_for(100ms);
  EXPECT_LT(std::clock() - before, CLOCKS_PER_SEC / 20);
}

}  // namespace
}  // namespace ashlar
