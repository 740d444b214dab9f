#include "db/core/task.h"

#include <gtest/gtest.h>

#include <chrono>
#include <new>

#include "env/sim/sim_env.h"

namespace ashlar {
namespace {

class TaskTest : public testing::Test {
 protected:
  ~TaskTest() override { runner_.stop(); }

  SimEnv env_{1};
  int out_of_memory_ = 0;
  int resumed_ = 0;
  int runs_ = 0;
  TaskRunner runner_{
      env_.new_executor(),
      {.out_of_memory = [this] { ++out_of_memory_; }, .resume = [this] { ++resumed_; }}};
};

TEST_F(TaskTest, ManyRequestsQueueOneRun) {
  Task task(runner_, Lane::kFlush, Task::Rearm::kAtStart, [this] { ++runs_; });
  EXPECT_TRUE(task.schedule());
  EXPECT_FALSE(task.schedule());
  task.try_schedule();
  env_.run_background();
  EXPECT_EQ(runs_, 1);
  EXPECT_FALSE(task.is_scheduled());
}

TEST_F(TaskTest, ARequestDuringTheWorkQueuesAnotherRun) {
  Task task(runner_, Lane::kFlush, Task::Rearm::kAtStart, [&] {
    if (++runs_ == 1) task.schedule();
  });
  task.schedule();
  env_.run_background();
  EXPECT_EQ(runs_, 2);
}

TEST_F(TaskTest, WorkThatRearmsItselfAbsorbsRequestsUntilItFinishes) {
  Task task(runner_, Lane::kFlush, Task::Rearm::kByWork, [this] { ++runs_; });
  task.schedule();
  env_.run_background();
  EXPECT_FALSE(task.schedule());
  task.finish();
  EXPECT_TRUE(task.schedule());
  env_.run_background();
  EXPECT_EQ(runs_, 2);
}

TEST_F(TaskTest, WorkThatRunsOutOfMemoryIsReportedAndResumedLater) {
  Task task(runner_, Lane::kCompaction, Task::Rearm::kByWork, [] { throw std::bad_alloc(); });
  task.schedule();
  env_.run_background();
  EXPECT_EQ(out_of_memory_, 1);
  EXPECT_EQ(resumed_, 0);
  EXPECT_TRUE(task.is_scheduled());
  runner_.forget_scheduled();
  EXPECT_FALSE(task.is_scheduled());

  env_.advance(kJobRetryDelay);
  env_.run_background();
  EXPECT_EQ(resumed_, 1);
}

}  // namespace
}  // namespace ashlar
