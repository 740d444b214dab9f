#include "base/utc_time.h"

#include <gtest/gtest.h>

namespace ashlar::utc_time_test {
namespace {

TEST(UtcTime, HasTheDecimalsAskedForAndRoundsDown) {
  EXPECT_EQ(utc_text(1'896'091'200'987'654), "2030-01-31T12:00:00Z");
  EXPECT_EQ(utc_text(1'896'091'200'987'654, 3), "2030-01-31T12:00:00.987Z");
  EXPECT_EQ(utc_text(1'896'091'200'000'054, 6), "2030-01-31T12:00:00.000054Z");
  EXPECT_EQ(utc_text(-1, 3), "1969-12-31T23:59:59.999Z");
}

TEST(UtcTime, TakesEveryYear) {
  EXPECT_EQ(utc_text(-62'167'219'200'000'000), "0000-01-01T00:00:00Z");
  EXPECT_EQ(utc_text(INT64_MAX), "294247-01-10T04:00:54Z");
  EXPECT_EQ(utc_text(UINT64_MAX), utc_text(INT64_MAX));
}

}  // namespace
}  // namespace ashlar::utc_time_test
