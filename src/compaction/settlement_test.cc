#include "compaction/settlement.h"

#include <gtest/gtest.h>

#include "compaction/compaction_test_support.h"

namespace ashlar {
namespace {

// A bottom of the keys from 1000 to 1099.
class KeysBehind : public testing::Test {
 protected:
  KeysBehind() {
    set(1000, 1100);
    EXPECT_TRUE(tree_.flush(true).ok());
  }

  static std::string key(int number) { return "key" + std::to_string(number); }
  void set(int from, int to) {
    for (int i = from; i < to; ++i)
      tree_.set(key(i), std::string(40, 'v') + std::to_string(++sets_));
  }
  // The entries of all runs behind a flush beside which merges may run.
  uint64_t flush() {
    EXPECT_TRUE(tree_.flush().ok());
    tree_.expect_reads_as_written();
    tree_.expect_tree_is_sound();
    uint64_t entries = 0;
    for (const auto& run : tree_.versions.current()->runs) {
      for (const auto& table : run->tables) entries += table->summary.entry_count;
    }
    return entries;
  }

  TestTree tree_;
  int sets_ = 0;
};

TEST_F(KeysBehind, SettleWhileThoseBeforeThemBecomeARun) {
  set(1097, 1500);
  EXPECT_EQ(flush(), 3u);
  set(1005, 1007);
  set(1500, 1900);
  EXPECT_EQ(flush(), 5u);
  EXPECT_EQ(tree_.versions.current()->partitions.back()->bottom->summary.largest_key, key(1899));
}

TEST_F(KeysBehind, AreTooFewForAPartition) {
  set(1000, 1105);
  EXPECT_EQ(flush(), 105u);
}

TEST_F(KeysBehind, AreThoseBehindRunsToo) {  // [VER-1]
  set(1300, 1301);
  ASSERT_EQ(flush(), 1u);
  set(1290, 1500);
  EXPECT_EQ(flush(), 12u);
}

TEST_F(KeysBehind, AreThoseBehindDeletedRangesToo) {  // [KEEP-2]
  tree_.del_range(key(1050), key(1200));
  set(1190, 1400);
  EXPECT_EQ(flush(), 11u);
  tree_.del_range(key(1350), key(1450));
  ASSERT_EQ(flush(), 11u);
  set(1440, 1700);
  EXPECT_EQ(flush(), 22u);
}

TEST_F(KeysBehind, AreNoneWhereADeletedRangeHasNoEnd) {  // [KEEP-2]
  tree_.del_range(key(1050), "");
  set(1100, 1200);
  EXPECT_EQ(flush(), 100u);
  set(1200, 1300);
  EXPECT_EQ(flush(), 200u);
}

TEST_F(KeysBehind, KeepWhatSnapshotsSee) {
  set(1099, 1200);
  tree_.take_snapshot();
  set(1099, 1150);
  tree_.del(key(1160));
  EXPECT_EQ(flush(), 2u);
}

TEST_F(KeysBehind, SettleWhileAMergeEmptiesThePartitionBeforeThem) {  // [SETTLE-1]
  set(1100, 1300);
  flush();
  for (int i = 1050; i < 1300; ++i) tree_.del(key(i));
  flush();
  set(1300, 1500);
  tree_.before_apply = [&] {
    tree_.before_apply = nullptr;
    EXPECT_EQ(flush(), 250u);
  };
  ASSERT_TRUE(tree_.merge_everything().ok());
  EXPECT_EQ(flush(), 0u);
  tree_.expect_files_match_version();
}

TEST(Settlement, WaitsForTheFirstPartition) {  // [VER-3]
  TestTree tree;
  for (int i = 1000; i < 1400; ++i) {
    tree.set("key" + std::to_string(i), std::string(40, 'v'));
    if (i % 200 == 199) {
      ASSERT_TRUE(tree.flush().ok());
    }
  }
  EXPECT_EQ(tree.versions.current()->runs.size(), 2u);
  EXPECT_TRUE(tree.versions.current()->partitions.empty());
}

}  // namespace
}  // namespace ashlar
