#include "read/expiry_clock.h"

#include <gtest/gtest.h>

#include <chrono>

#include "env/sim/sim_env.h"

namespace ashlar {
namespace {

class ExpiryClockTest : public testing::Test {
 protected:
  static constexpr uint64_t kNowMs = 1'800'000'000'000;
  static constexpr uint64_t kHourMs = 3'600'000;

  void set_wall_ms(uint64_t ms) { sim_.set_wall_clock_us(ms * 1000); }

  SimEnv sim_{1};
  ExpiryClock clock_{sim_};
};

TEST_F(ExpiryClockTest, NeverGoesBackWithTheWallClock) {  // [TTL-1]
  set_wall_ms(kNowMs);
  EXPECT_EQ(clock_.now_ms(), kNowMs);
  set_wall_ms(kNowMs - kHourMs);
  clock_.report(kNowMs + kHourMs);  // only a follower listens
  EXPECT_EQ(clock_.now_ms(), kNowMs);
  EXPECT_EQ(clock_.settled_ms(), kNowMs);
}

TEST_F(ExpiryClockTest, AFollowerCompactsOnlyByReportedTimes) {  // [TTL-3]
  set_wall_ms(kNowMs + kHourMs);
  clock_.follow();
  EXPECT_EQ(clock_.now_ms(), kNowMs + kHourMs);
  EXPECT_EQ(clock_.settled_ms(), 0U);
  clock_.report(kNowMs);
  sim_.advance(std::chrono::seconds(5));
  EXPECT_EQ(clock_.now_ms(), kNowMs + 5000);
  EXPECT_EQ(clock_.settled_ms(), kNowMs);
}

TEST_F(ExpiryClockTest, ALateReportDoesNotSetReadsBackButACorrectedClockDoes) {
  clock_.follow();
  clock_.report(kNowMs);
  sim_.advance(std::chrono::seconds(5));
  EXPECT_EQ(clock_.now_ms(), kNowMs + 5000);
  clock_.report(kNowMs + 1000);
  EXPECT_EQ(clock_.now_ms(), kNowMs + 5000);
  clock_.report(kNowMs - kHourMs);
  EXPECT_EQ(clock_.now_ms(), kNowMs - kHourMs);
}

TEST_F(ExpiryClockTest, PromotionDoesNotGoBackBeforeTheLastReport) {
  set_wall_ms(kNowMs - kHourMs);
  clock_.follow();
  clock_.report(kNowMs);
  clock_.report(kNowMs + 1000);
  clock_.lead();
  EXPECT_EQ(clock_.settled_ms(), kNowMs + 1000);
  set_wall_ms(kNowMs + 2000);
  EXPECT_EQ(clock_.now_ms(), kNowMs + 2000);
}

TEST_F(ExpiryClockTest, AWrongClockThatWasResetBeforePromotionLeavesNoTrace) {
  set_wall_ms(kNowMs + kHourMs);
  clock_.follow();
  EXPECT_EQ(clock_.now_ms(), kNowMs + kHourMs);
  set_wall_ms(kNowMs);
  clock_.lead();
  EXPECT_EQ(clock_.now_ms(), kNowMs);
}

}  // namespace
}  // namespace ashlar
