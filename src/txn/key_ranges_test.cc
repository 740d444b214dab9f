#include "txn/key_ranges.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

#include "env/sim/sim_random.h"

namespace ashlar {
namespace {

// Against a list of all keys.
TEST(KeyRanges, AgreesWithAListWhateverIsAddedAndRemoved) {
  constexpr std::string_view kKeys = "abcdefghijkl";
  SimRandom random(5);
  for (int run = 0; run < 200; ++run) {
    KeyRanges ranges;
    std::array<bool, kKeys.size()> inside{};
    for (int step = 0; step < 40; ++step) {
      const std::size_t from = random.below(kKeys.size());
      const std::size_t to = from + 1 + random.below(kKeys.size() - from);
      const std::string_view end = to == kKeys.size() ? "" : kKeys.substr(to, 1);
      const bool adds = random.below(2) == 0;
      if (adds) {
        ranges.add(kKeys.substr(from, 1), end);
      } else {
        ranges.remove(kKeys.substr(from, 1), end);
      }
      for (std::size_t i = from; i < to; ++i) inside[i] = adds;
      std::size_t begins = 0;
      for (std::size_t i = 0; i < kKeys.size(); ++i) {
        ASSERT_EQ(ranges.around(kKeys.substr(i, 1)).has_value(), inside[i]) << i;
        if (inside[i] && (i == 0 || !inside[i - 1])) ++begins;
      }
      ASSERT_EQ(std::distance(ranges.begin(), ranges.end()), begins) << "some touch";
    }
  }
}

TEST(KeyRanges, ARangeWithoutEndReachesToTheLastKey) {
  KeyRanges ranges;
  ranges.add("b", "");
  EXPECT_FALSE(ranges.around("a"));
  EXPECT_EQ(ranges.around("\xff\xff")->from, "b");
  ranges.remove("c", "d");
  EXPECT_EQ(ranges.around("bb")->to, "c");
  EXPECT_EQ(ranges.around("d")->to, "");
}

}  // namespace
}  // namespace ashlar
