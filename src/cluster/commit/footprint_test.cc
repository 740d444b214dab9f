#include "cluster/commit/footprint.h"

#include <gtest/gtest.h>

#include "cluster/commit/lock_table.h"

namespace ashlar::cluster::footprint_test {

Footprint writing(std::string_view key, uint64_t rules = 0) {
  return {{}, {KeyRange::of_key(key)}, rules};
}

TEST(Footprint, AWriteConflictsWithTheRangesThatHoldItsKey) {
  const Footprint reader{join_ranges({{"x", ""}, {"c", "e"}, {"b", "d"}, {"m", "m"}}), {}};
  for (const char key : std::string_view("abdemxz")) {
    const bool is_read = std::string_view("bdxz").find(key) != std::string_view::npos;
    EXPECT_EQ(reader.conflicts_with(writing({&key, 1})), is_read) << key;
    EXPECT_EQ(writing({&key, 1}).conflicts_with(reader), is_read) << key;
  }
  EXPECT_FALSE(reader.conflicts_with(reader));
}

// [LOCK-4]
TEST(Footprint, OnlyDisjointOnesUnderTheSameIndexesShareAPrefix) {
  LockTable table([] {});
  table.open(table.suspend(), 0);
  LockSet prefix{LockMode::kExclusive};
  prefix.add_prefix("doc:");
  LockSet anchored = prefix;
  anchored.add_anchor(7);
  const auto is_free = [&](const LockSet& locks, const std::optional<Footprint>& footprint) {
    return table.find_obstacle(0, locks, footprint, 1, 1) == LockTable::Obstacle::kNone;
  };
  table.hold(1, anchored, LockTable::Phase::kOpen, 1);
  EXPECT_FALSE(is_free(prefix, writing("doc:2")));
  table.set_footprint(1, writing("doc:1"));
  EXPECT_TRUE(is_free(prefix, writing("doc:2")));
  EXPECT_FALSE(is_free(prefix, writing("doc:1")));
  EXPECT_FALSE(is_free(prefix, writing("doc:2", 3)));
  EXPECT_FALSE(is_free(prefix, std::nullopt));
  EXPECT_FALSE(is_free(anchored, writing("doc:2")));
}

}  // namespace ashlar::cluster::footprint_test
