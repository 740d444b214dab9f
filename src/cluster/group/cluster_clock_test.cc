#include "cluster/group/cluster_clock.h"

#include <gtest/gtest.h>

#include <chrono>

#include "env/sim/sim_env.h"

namespace ashlar::cluster {
namespace {

// Node 1 of three. All times are in seconds from the true time.
class ClusterClockTest : public testing::Test {
 protected:
  static constexpr int kManyTicks = 3 * ClusterClock::kUpdatesBeforeStep;

  ClusterClockTest() {
    for (NodeId id = 1; id <= 3; ++id) topology_.nodes[id].is_listed = true;
  }

  void run(int ticks, int64_t own, const std::vector<int64_t>& others) {
    for (int tick = 0; tick < ticks; ++tick) {
      env_.advance(std::chrono::milliseconds(100));
      true_ms_ += 100;
      env_.set_wall_clock_us(wall_ms(own) * 1000);
      NodeId id = 1;
      for (const int64_t other : others) clock_.note_report(++id, wall_ms(other));
      clock_.update(topology_);
    }
  }
  uint64_t wall_ms(int64_t seconds) const {
    return static_cast<uint64_t>(true_ms_ + 1000 * seconds);
  }

  SimEnv env_{1};
  int64_t true_ms_ = 1'800'000'000'000;
  Topology topology_;
  ClusterClock clock_{env_, [](LogLevel, std::string_view, const std::string&) {}};
};

TEST_F(ClusterClockTest, ANodeThatHearsNobodyDoesNotKnowTheTime) {
  run(kManyTicks, 3600, {});
  EXPECT_FALSE(clock_.is_known());
  run(1, 3600, {0, 0});
  EXPECT_TRUE(clock_.is_known());
  EXPECT_EQ(clock_.now_ms(), wall_ms(0));
  EXPECT_EQ(clock_.problem(), "its clock is 3600 s ahead of the cluster's");
}

// [CLOCK-1]
TEST_F(ClusterClockTest, OnlyALastingMajorityMovesTheTime) {
  run(1, 0, {0, 0});
  run(kManyTicks, -3600, {0});
  EXPECT_EQ(clock_.now_ms(), wall_ms(0));
  EXPECT_TRUE(clock_.is_off());
  run(kManyTicks, 0, {3600, -3600});
  run(5, 0, {-30, -30});  // reports that waited while this node was paused
  EXPECT_EQ(clock_.now_ms(), wall_ms(0));
  EXPECT_FALSE(clock_.is_off());
  run(kManyTicks, 0, {60, 60});
  EXPECT_EQ(clock_.now_ms(), wall_ms(60));
}

TEST_F(ClusterClockTest, TheLastReportOfADeadNodeMakesNoMajority) {
  run(kManyTicks, 0, {0, 3600});
  run(kManyTicks, 0, {3600});
  EXPECT_EQ(clock_.now_ms(), wall_ms(0));
}

TEST_F(ClusterClockTest, TheLogDecidesBetweenTwoClocks) {
  clock_.note_logged_time(wall_ms(-90));
  run(1, -3600, {0});
  EXPECT_FALSE(clock_.is_known());
  run(kManyTicks, -3600, {0});
  EXPECT_EQ(clock_.now_ms(), wall_ms(0));
}

}  // namespace
}  // namespace ashlar::cluster
