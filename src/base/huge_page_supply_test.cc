#include "base/huge_page_supply.h"

#include <gtest/gtest.h>

namespace ashlar {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

TEST(HugePageSupply, IsTriedAgainBehindAPauseThatGetsLonger) {
  HugePageSupply supply;
  HugePageSupply::Clock::time_point now(std::chrono::hours(1));
  EXPECT_TRUE(supply.worth_trying(now));
  supply.note(microseconds(90), now);
  EXPECT_TRUE(supply.worth_trying(now));
  for (const int pause : {100, 200, 400, 800, 1600, 3200, 6400, 6400}) {
    supply.note(milliseconds(5), now);
    EXPECT_FALSE(supply.worth_trying(now));
    now += milliseconds(pause - 1);
    EXPECT_FALSE(supply.worth_trying(now)) << pause;
    now += milliseconds(1);
    EXPECT_TRUE(supply.worth_trying(now)) << pause;
  }
  supply.note(microseconds(90), now);
  supply.note(milliseconds(5), now);
  EXPECT_TRUE(supply.worth_trying(now + milliseconds(100)));
}

TEST(HugePageSupply, IsNoneWhereSmallPagesAreAsSlow) {
  HugePageSupply supply;
  const HugePageSupply::Clock::time_point now(std::chrono::hours(1));
  EXPECT_TRUE(supply.is_slow(microseconds(3400)));
  EXPECT_FALSE(supply.compared());
  supply.compare_with(microseconds(2300));
  supply.note(microseconds(3400), now);
  EXPECT_TRUE(supply.worth_trying(now));
  supply.note(milliseconds(10), now);
  EXPECT_FALSE(supply.worth_trying(now));
}

TEST(HugePageSupply, GoesByTheQuickestOfAFewSamplesOfSmallPages) {
  HugePageSupply supply;
  supply.compare_with(milliseconds(50));
  EXPECT_FALSE(supply.is_slow(microseconds(9'999)));
  EXPECT_TRUE(supply.is_slow(milliseconds(10))) << "however long small ones took";
  supply.compare_with(microseconds(500));
  EXPECT_TRUE(supply.is_slow(milliseconds(3)));
  EXPECT_FALSE(supply.compared());
  supply.compare_with({});
  EXPECT_TRUE(supply.is_slow(milliseconds(3))) << "a sample that failed says nothing";
  EXPECT_FALSE(supply.is_slow(microseconds(2'999)));
  EXPECT_TRUE(supply.compared());
}

TEST(HugePageSupply, IsSlowFromAMillisecondOnWhereSmallPagesAreQuick) {
  HugePageSupply supply;
  supply.compare_with(microseconds(100));
  EXPECT_FALSE(supply.is_slow(microseconds(999)));
  EXPECT_TRUE(supply.is_slow(milliseconds(1)));
}

TEST(HugePageSupply, IsSlowSoonerForWhatIsUsedInOrder) {
  HugePageSupply at_random;
  HugePageSupply in_order(HugePageSupply::kWorthInOrder);
  at_random.compare_with(microseconds(700));
  in_order.compare_with(microseconds(700));
  EXPECT_FALSE(at_random.is_slow(microseconds(2'900)));
  EXPECT_TRUE(in_order.is_slow(microseconds(2'900)));
  EXPECT_FALSE(in_order.is_slow(microseconds(1'300)));
}

TEST(HugePageSupply, IsOneForTheWholeProcess) {
  EXPECT_EQ(&HugePageSupply::of_system(), &HugePageSupply::of_system());
  EXPECT_NE(&HugePageSupply::of_system(true), &HugePageSupply::of_system(false));
}

}  // namespace
}  // namespace ashlar
