#include "table/format/expiry_sample.h"

#include <gtest/gtest.h>

namespace ashlar {
namespace {

TEST(ExpirySample, KnowsNoMomentForMoreThanExpires) {
  ExpirySample sample;
  EXPECT_EQ(sample.moment_of(0), 0u);
  sample.add(7, 1000);
  EXPECT_EQ(sample.moment_of(1000), 7u);
  EXPECT_EQ(sample.moment_of(1001), 0u);
}

TEST(ExpirySample, FindsTheMomentInAnyOrderOfEntries) {
  for (const uint64_t count : {1'000, 4'096, 100'000}) {
    for (const uint64_t step : {uint64_t{1}, count - 1, uint64_t{7919}}) {
      ExpirySample sample;
      for (uint64_t i = 0; i < count; ++i) sample.add(1 + i * step % count, 100);
      const double share = static_cast<double>(sample.moment_of(count * 25)) / count;
      EXPECT_NEAR(share, 0.25, 0.15) << count << " " << step;
    }
  }
}

// Stretches are powers of two long, too.
TEST(ExpirySample, IsNotMisledByKindsThatTakeTurns) {
  for (const uint64_t early : {0, 1}) {
    ExpirySample sample;
    for (uint64_t i = 0; i < 65'536; ++i) sample.add(i % 2 == early ? 10 : 1000, 128);
    EXPECT_EQ(sample.moment_of(65'536 * 32), 10u);
    EXPECT_EQ(sample.moment_of(65'536 * 96), 1000u);
  }
}

TEST(ExpirySample, CountsBytesAndNotEntries) {
  ExpirySample sample;
  for (int i = 0; i < 100'000; ++i) {
    const bool is_large = i % 10'000 == 0;
    sample.add(is_large ? 10 : 1000, is_large ? 1 << 30 : 100);
  }
  EXPECT_EQ(sample.moment_of(uint64_t{8} << 30), 10u);
}

}  // namespace
}  // namespace ashlar
