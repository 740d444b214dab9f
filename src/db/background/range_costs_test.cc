#include "db/background/range_costs.h"

#include <gtest/gtest.h>

namespace ashlar {
namespace {

constexpr uint64_t kEnough = RangeCosts::kSwitchesBeforeOrder;

TEST(RangeCosts, OrderPaysOnceTheyHaveAddedUp) {
  RangeCosts costs;
  EXPECT_FALSE(costs.add(kEnough / 2, 0, 0, 0));
  EXPECT_FALSE(costs.add(kEnough / 2 - 1, 0, 0, 0));
  EXPECT_TRUE(costs.add(1, 0, 0, 0));
  EXPECT_FALSE(costs.add(1, 0, 0, 0));
}

TEST(RangeCosts, MustMakeUpForTheMergesInBetween) {
  RangeCosts costs;
  const uint64_t merged = 3 * kEnough * RangeCosts::kMergedBytesPerSwitch;
  EXPECT_TRUE(costs.add(kEnough, 0, 7 * merged, 0));
  EXPECT_FALSE(costs.add(kEnough, 1, 8 * merged, 0));
  EXPECT_FALSE(costs.add(kEnough, 1, 8 * merged, 0));
  EXPECT_TRUE(costs.add(kEnough, 1, 8 * merged, 0));
  EXPECT_FALSE(costs.add(kEnough, 2, 9 * merged, 0));
  costs.forget_merges();
  EXPECT_TRUE(costs.add(1, 2, 9 * merged, 0));
}

TEST(RangeCosts, WhatChangesNothingIsTriedEverLessOften) {
  RangeCosts costs;
  const auto times = [&](uint64_t flushed_bytes) {
    int count = 0;
    for (int i = 0; i < 1000; ++i) count += costs.add(kEnough, flushed_bytes, 0, 0) ? 1 : 0;
    return count;
  };
  EXPECT_LT(times(1), 12);
  EXPECT_GT(times(1), 0);
  costs.forget_merges();
  EXPECT_TRUE(costs.add(kEnough, 1, 0, 0));
  EXPECT_TRUE(costs.add(kEnough, 2, 0, 0));
  EXPECT_TRUE(costs.add(kEnough, 3, 0, 0));
}

TEST(RangeCosts, LargerTablesAreMergedLaterButNotEverLater) {
  RangeCosts costs;
  const uint64_t table_bytes = 5 * kEnough * RangeCosts::kTableBytesPerSwitch;
  EXPECT_FALSE(costs.add(5 * kEnough - 1, 1, 0, table_bytes));
  EXPECT_TRUE(costs.add(1, 1, 0, table_bytes));
  EXPECT_FALSE(costs.add(RangeCosts::kMostSwitchesForTables - 1, 2, 0, UINT64_MAX));
  EXPECT_TRUE(costs.add(1, 2, 0, UINT64_MAX));
}

}  // namespace
}  // namespace ashlar
