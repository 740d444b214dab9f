#include "wal/unmapped_ring.h"

#include <gtest/gtest.h>

#include "env/sim/sim_env.h"
#include "wal/log_test_support.h"

namespace ashlar {
namespace {

// [LOG-15]
class UnmappedLog : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(sim_.create_folder("/log").ok());
    sim_.inject({.call = SimCall::kMap, .lasting = true, .code = StatusCode::kUnsupported});
    ASSERT_TRUE(log_.create().ok());
    ASSERT_TRUE(log_.append(100).ok());
  }
  void fill_disk_for(const std::string& path_part) {
    sim_.inject(
        {.lasting = true, .code = StatusCode::kNoSpace, .bytes = 30, .path_part = path_part});
  }
  void expect_after_kill(SequenceNumber last) {
    ASSERT_TRUE(log_.replay().ok());
    EXPECT_EQ(log_.replayed(), sequences(last));
  }

  SimEnv sim_{1};
  TestLog log_{&sim_, "/log", {.segment_bytes = 64 << 10, .ring_bytes = 16 << 10}};
};

TEST_F(UnmappedLog, EveryAppendSurvivesAKill) {
  for (std::size_t i = 0; i < 100; ++i) {
    ASSERT_TRUE(log_.append(i % 17 == 0 ? 20000 : i * 31).ok());
    expect_after_kill(log_.last_sequence());
    if (i % 7 == 0) {
      ASSERT_TRUE(log_.sync().ok());
    }
  }
}

TEST_F(UnmappedLog, ACommitThatTheRingHasNoSpaceForIsRefusedAndLeavesNothing) {
  fill_disk_for("log.ring");
  EXPECT_TRUE(log_.append(500).is(StatusCode::kNoSpace));
  expect_after_kill(1);
  sim_.clear_faults();
  ASSERT_TRUE(log_.append(50).ok());
  expect_after_kill(2);
}

TEST_F(UnmappedLog, ASegmentWriteWithoutSpaceIsRetried) {
  fill_disk_for(".log");
  EXPECT_TRUE(log_.sync().is(StatusCode::kNoSpace));
  EXPECT_TRUE(log_.append(50).is(StatusCode::kNoSpace));
  expect_after_kill(1);
  sim_.clear_faults();
  ASSERT_TRUE(log_.append(50).ok());
  ASSERT_TRUE(log_.sync().ok());
  log_.lose_ring();
  expect_after_kill(2);
}

}  // namespace
}  // namespace ashlar
