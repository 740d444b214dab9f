#include "compaction/incoming.h"

#include <gtest/gtest.h>

#include "compaction/compaction_test_support.h"

namespace ashlar {
namespace {

// Three partitions, "a", "b" and "c", and a run of one table that has a little for the first, none
// for the second and much for the third.
class SkewedRun : public testing::Test {
 protected:
  SkewedRun() {
    tree_.context.table_bytes = tree_.context.least_table_bytes = 1 << 20;
    tree_.context.compression = Compression::kNone;
    for (const char* prefix : {"a", "b", "c"}) {
      set(prefix, 1000);
      EXPECT_TRUE(tree_.flush(true).ok());
    }
    set("a", 50);
    set("c", 950);
    EXPECT_TRUE(tree_.flush().ok());
  }

  void set(const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i)
      tree_.set(prefix + std::to_string(1000 + i), std::string(100, 'v'));
  }
  std::vector<double> shares() const {
    const auto version = tree_.versions.current();
    const auto all = static_cast<double>(version->runs.at(0)->tables.at(0)->summary.file_bytes);
    std::vector<double> found;
    for (const auto& [partition, bytes] : incoming_bytes(*version)) found.push_back(bytes / all);
    return found;
  }

  TestTree tree_;
};

TEST_F(SkewedRun, IsCountedWhereItsKeysAre) {
  const std::vector<double> found = shares();
  ASSERT_EQ(found.size(), 3u);
  EXPECT_NEAR(found[0], 0.05, 0.005);
  EXPECT_EQ(found[1], 0);
  EXPECT_NEAR(found[2], 0.95, 0.005);
}

TEST_F(SkewedRun, CountsAsEvenlySpreadIfItCannotBeRead) {
  tree_.env.inject({.call = SimCall::kRead, .lasting = true});
  const std::vector<double> found = shares();
  ASSERT_EQ(found.size(), 3u);
  for (const double share : found) EXPECT_NEAR(share, 1.0 / 3, 0.001);
}

TEST_F(SkewedRun, SettlesOnlyThePartitionThatGetsMuch) {
  PickerState state = tree_.picker_state(false);
  state.runs_before_distribution = 1;
  const auto plan = pick_merge(tree_.versions.current(), state);
  ASSERT_TRUE(plan.has_value());
  std::vector<bool> settled;
  for (const MergePlan::Target& target : plan->targets) settled.push_back(target.settle);
  EXPECT_EQ(settled, (std::vector{false, false, true}));
  ASSERT_TRUE(tree_.merge(*plan).ok());
  tree_.expect_reads_as_written();
}

}  // namespace
}  // namespace ashlar
