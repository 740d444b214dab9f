#include "compaction/value_mover.h"

#include <gtest/gtest.h>

#include "compaction/compaction_test_support.h"

namespace ashlar {
namespace {

// One file of values that is not in memory, and a merge that empties it.
class ValueMoverTest : public testing::Test {
 protected:
  static constexpr int kCount = 300;

  static std::string key(int number) { return "key" + std::to_string(1000 + number); }
  void SetUp() override {
    for (int i = 0; i < kCount; ++i) tree_.set(key(i), key(i) + std::string(2000, 'v'));
    ASSERT_TRUE(tree_.flush().ok());
  }
  // How often that asked for something ahead.
  uint64_t move_all() {
    EXPECT_TRUE(tree_.flush().ok());
    const std::set<uint64_t> files = tree_.files(FileType::kValues);
    tree_.context.fits_system_cache = [] { return false; };
    const uint64_t before = tree_.env.read_aheads();
    {
      MergePlan plan = plan_full_merge(tree_.versions.current(), tree_.picker_state(true)).value();
      plan.relocated_value_files = files;
      const uint64_t reads = tree_.env.calls(SimCall::kRead);
      EXPECT_TRUE(tree_.merge(plan).ok());
      reads_ = tree_.env.calls(SimCall::kRead) - reads;
    }
    for (const uint64_t left : tree_.files(FileType::kValues)) EXPECT_FALSE(files.contains(left));
    tree_.expect_reads_as_written();
    return tree_.env.read_aheads() - before;
  }

  TestTree tree_;
  uint64_t reads_ = 0;  // of the merge
};

TEST_F(ValueMoverTest, ReadsNeighboursTogether) {
  EXPECT_EQ(move_all(), 1u);
  EXPECT_LT(reads_, kCount / 5u);
}

TEST_F(ValueMoverTest, AsksForEachValueThatLiesByItself) {
  for (int i = 0; i < kCount; ++i) {
    if (i % 10 != 0) tree_.set(key(i), "small");
  }
  EXPECT_EQ(move_all(), kCount / 10u);
}

TEST_F(ValueMoverTest, KeepsTheOrderWhereNotAllCanBeHeldBack) {
  tree_.take_snapshot();
  for (int i = 0; i < kCount; ++i) {
    tree_.set(key(i), std::string(500, 's'), tree_.now_ms + 1000);
    for (char last = 'a'; last < 'a' + i / 20; ++last) tree_.del(key(i) + last);
  }
  tree_.set(key(100) + std::string(65'000, 'k'), std::string(3000, 'l'));
  EXPECT_GT(move_all(), 2u);
}

TEST_F(ValueMoverTest, LeavesTheDiskToReaders) {
  tree_.context.others_have_read = [] { return true; };
  EXPECT_EQ(move_all(), 0u);
}

TEST_F(ValueMoverTest, HurriesBesideReadersWhereWritersWait) {
  tree_.context.others_have_read = [] { return true; };
  tree_.context.is_in_the_way = [] { return true; };
  EXPECT_EQ(move_all(), 1u);
}

}  // namespace
}  // namespace ashlar
