#include "compaction/metadata_limits.h"

#include <gtest/gtest.h>

#include <string>

#include "compaction/compaction_test_support.h"

namespace ashlar {
namespace {

std::string padded_key(int number, std::size_t bytes) {
  return std::string(bytes, 'k') + std::to_string(100'000 + number);
}

void merge_all_that_is_due(TestTree* tree, std::size_t memory_budget) {
  PickerState state = tree->picker_state(false);
  state.memory_budget = memory_budget;
  for (int merges = 0; const auto plan = pick_merge(tree->versions.current(), state); ++merges) {
    ASSERT_LT(merges, 100) << plan->reason;
    ASSERT_TRUE(tree->merge(*plan).ok());
  }
}

TEST(MetadataLimits, BoundsAndRangeTombstonesAreCountedWhileTheyExist) {
  TestTree tree;
  const auto counted = [&] { return tree.budget.used(MemoryUse::kMetadata); };
  for (int i = 0; i < 100; ++i)
    tree.del_range(padded_key(2 * i, 1000), padded_key(2 * i + 1, 1000));
  EXPECT_GT(counted(), 100 * sizeof(RangeTombstones::Fragment)) << "in the memtable";
  ASSERT_TRUE(tree.flush().ok());
  EXPECT_GT(counted(), 200'000u);
  EXPECT_LT(counted(), 250'000u) << "the version does not copy the table's bounds";
  ASSERT_TRUE(tree.merge_everything().ok());
  EXPECT_EQ(counted(), 0u);

  tree.set(padded_key(1, 60'000), "v");
  tree.set(padded_key(2, 60'000), "v");
  ASSERT_TRUE(tree.flush().ok());
  EXPECT_GE(counted(), 120'000u);
}

TEST(MetadataLimits, RangeTombstonesAreDroppedEarlyUnlessASnapshotNeedsThem) {
  constexpr std::size_t kSmallBudget = 64 << 10;
  TestTree tree;
  for (int i = 0; i < 3000; ++i) tree.set(padded_key(i, 20), "value");
  ASSERT_TRUE(tree.flush(true).ok());
  tree.take_snapshot();
  for (int i = 0; i < 3000; i += 10) tree.del_range(padded_key(i, 20), padded_key(i + 2, 20));
  ASSERT_TRUE(tree.flush().ok());
  ASSERT_TRUE(tree.merge_everything().ok());
  const auto bytes = [&] { return tree.versions.current()->range_tombstone_bytes(); };
  ASSERT_GT(bytes(), range_tombstone_limit(kSmallBudget));
  EXPECT_EQ(droppable_tombstone_bytes(*tree.versions.current(), tree.snapshots.front()), 0u);
  merge_all_that_is_due(&tree, kSmallBudget);
  EXPECT_EQ(tree.walk(tree.snapshots.front()).size(), 3000u);

  tree.snapshots.clear();
  merge_all_that_is_due(&tree, SIZE_MAX);
  ASSERT_GT(bytes(), range_tombstone_limit(kSmallBudget)) << "there is no other reason to compact";
  merge_all_that_is_due(&tree, kSmallBudget);
  EXPECT_LE(bytes(), range_tombstone_limit(kSmallBudget) / 2);
  EXPECT_EQ(tree.walk(kMaximumSequence).size(), 2400u);
}

TEST(MetadataLimits, DistributionsJoinFragmentsWhileBoundsExceedTheirShare) {
  TestTree tree;
  tree.context.table_bytes = std::size_t{1} << 20;
  tree.context.compression = Compression::kNone;
  for (int i = 0; i < 4000; ++i) tree.set(padded_key(i, 20), std::string(200, 'o'));
  ASSERT_TRUE(tree.flush().ok());
  ASSERT_TRUE(tree.merge_everything().ok());
  for (int round = 0; round < 6; ++round) {
    tree.set(padded_key(7, 20), std::to_string(round));
    tree.del(padded_key(100 + round, 20));
    ASSERT_TRUE(tree.flush().ok());
    PickerState state = tree.picker_state(false);
    state.runs_before_distribution = 1;
    state.memory_budget = 100;
    const auto plan = pick_merge(tree.versions.current(), state);
    if (!plan) FAIL() << "no compaction is due";
    ASSERT_TRUE(tree.merge(*plan).ok());
    const std::size_t fragments = tree.versions.current()->partitions.front()->fragments.size();
    EXPECT_EQ(fragments, round % 2 == 0 ? 1u : 2u);
    EXPECT_EQ(tree.read(padded_key(7, 20), kMaximumSequence), std::to_string(round));
  }
  EXPECT_EQ(tree.walk(kMaximumSequence).size(), 3994u);
  tree.expect_tree_is_sound();
  tree.expect_files_match_version();
}

}  // namespace
}  // namespace ashlar
