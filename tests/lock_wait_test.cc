// Options::lock_wait, on a simulated clock. tests/program/test_shell_wait.py has real processes.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"

namespace ashlar::lock_wait_test {
namespace {

using std::chrono::milliseconds;

// Closes `holder` once callers have slept for `held_for`.
class HoldingEnv : public SimEnv {
 public:
  HoldingEnv() : SimEnv(1) {}
  void sleep(std::chrono::microseconds duration) override {
    SimEnv::sleep(duration);
    slept += duration;
    if (std::chrono::duration_cast<milliseconds>(slept) >= held_for) holder.reset();
  }

  std::unique_ptr<Database> holder;
  milliseconds held_for = milliseconds::max();
  std::chrono::microseconds slept{0};
};

class LockWaiting : public testing::Test {
 protected:
  LockWaiting() {
    options_.env = &env_;
    options_.memory_budget = Options::kMinimumMemoryBudget;
    env_.holder = open(milliseconds(0)).value();
    EXPECT_TRUE(env_.holder->set("key", "value").ok());
    env_.slept = {};
  }
  Result<std::unique_ptr<Database>> open(milliseconds wait) {
    options_.lock_wait = wait;
    return Database::open("db", options_);
  }

  HoldingEnv env_;
  Options options_;
};

TEST_F(LockWaiting, IsOffByDefault) {
  EXPECT_TRUE(open(Options().lock_wait).status().is(StatusCode::kBusy));
  EXPECT_EQ(env_.slept.count(), 0);
}

TEST_F(LockWaiting, EndsSoonAfterTheHolderCloses) {
  env_.held_for = milliseconds(5000);
  const auto opened = open(milliseconds::max());
  ASSERT_TRUE(opened.ok()) << opened.status().to_string();
  EXPECT_EQ((*opened)->get("key").value(), "value");
  EXPECT_LT(env_.slept, milliseconds(5100));
}

TEST_F(LockWaiting, GivesUpOnTimeAndNamesTheHolder) {
  const Status status = open(milliseconds(700)).status();
  EXPECT_TRUE(status.is(StatusCode::kBusy));
  EXPECT_NE(status.message().find("locked by process"), std::string_view::npos);
  EXPECT_EQ(env_.slept, milliseconds(700));
}

TEST_F(LockWaiting, IsNotForOtherCausesOfBusy) {
  env_.inject({.call = SimCall::kLock, .lasting = true, .code = StatusCode::kBusy});
  EXPECT_TRUE(open(milliseconds(700)).status().is(StatusCode::kBusy));
  EXPECT_EQ(env_.slept.count(), 0);
}

TEST_F(LockWaiting, IsNotForReaders) {
  options_.read_only = true;
  EXPECT_TRUE(open(milliseconds(700)).ok());
  EXPECT_EQ(env_.slept.count(), 0);
}

TEST_F(LockWaiting, RefusesANegativeTime) {
  env_.holder.reset();
  EXPECT_TRUE(open(milliseconds(-1)).status().is(StatusCode::kInvalidArgument));
}

}  // namespace
}  // namespace ashlar::lock_wait_test
