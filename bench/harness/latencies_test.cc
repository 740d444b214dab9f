#include "harness/latencies.h"

#include <gtest/gtest.h>

namespace kvb {
namespace {

TEST(Latencies, QuantilesAreRightToTwoPerCentAtAnyScale) {
  for (const uint64_t unit : {1ull, 37ull, 1ull << 50}) {
    Latencies all;
    Latencies odd;
    for (uint64_t i = 1; i <= 1000; ++i) (i % 2 == 0 ? all : odd).add(i * unit);
    all.add(odd);
    const double longest_ns = 1000 * unit * tick_ns();
    EXPECT_DOUBLE_EQ(all.longest_ns(), longest_ns);
    for (const double share : {0.01, 0.5, 0.999}) {
      EXPECT_NEAR(all.quantile_ns(share) / longest_ns, share, share * 0.02) << unit;
    }
  }
}

}  // namespace
}  // namespace kvb
