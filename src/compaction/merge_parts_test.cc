#include "compaction/merge_parts.h"

#include <gtest/gtest.h>

#include "base/base_test_support.h"
#include "compaction/compaction_test_support.h"
#include "compaction/run_borders.h"

namespace ashlar {
namespace {

void write_keys(TestTree& tree, std::mt19937_64& random, int count) {
  for (int i = 0; i < count; ++i) {
    const std::string key = "key" + std::to_string(random() % 900 + 100);
    switch (random() % 40) {
      case 0:
      case 1:
      case 2:
        tree.del(key);
        break;
      case 3:
      case 4:
        tree.set(key, "expires", tree.now_ms + random() % 300 + 1);
        break;
      case 5:
        tree.set(key, std::string(kLargeValueBytes + random() % 100, 'L') + std::to_string(i));
        break;
      default:
        tree.set(key, std::string(60, 'v') + std::to_string(i));
    }
  }
}

// Whose merged tables are larger than those of a run, as usual.
struct Tree : TestTree {
  explicit Tree(uint64_t seed = 1) : TestTree(seed) { context.table_bytes = 32 << 10; }
};

void flush_runs(TestTree& tree, std::mt19937_64& random, int count, bool may_settle = false) {
  for (int i = 0; i < count; ++i) {
    write_keys(tree, random, 600);
    ASSERT_TRUE(tree.flush(may_settle).ok());
  }
}

// What a manifest that was read again says must be what is in memory.
void expect_survives_a_crash(TestTree& tree) {
  VersionSet again(tree.env, std::string(TestTree::kFolder), &tree.cache, &tree.budget);
  ASSERT_TRUE(again.recover(false).ok());
  const auto describe = [](const Version& version) {
    std::vector<std::string> parts;
    for (const auto& run : version.runs) {
      parts.push_back("run " + std::to_string(run->number));
      for (const auto& table : run->tables) {
        parts.push_back(std::to_string(table->summary.file_number));
      }
    }
    for (const auto& partition : version.partitions) {
      parts.push_back("partition " + std::to_string(partition->number) +
                      std::string(partition->lower));
      for (const auto& table : partition->fragments) {
        parts.push_back(std::to_string(table->summary.file_number));
      }
      if (partition->bottom) {
        parts.push_back("bottom " + std::to_string(partition->bottom->summary.file_number));
      }
    }
    return parts;
  };
  EXPECT_EQ(describe(*again.current()), describe(*tree.versions.current()));
}

// Merges a plan part by part, and something is flushed between. Returns how many there were.
int merge_in_parts(TestTree& tree, std::mt19937_64& random, MergePlan whole) {
  MergeParts parts(1);
  int count = 0;
  std::optional<MergePlan> part = parts.begin(std::move(whole));
  while (part) {
    ++count;
    const Status merged = tree.merge(*part);
    EXPECT_TRUE(merged.ok()) << merged.to_string();
    part.reset();  // which keeps what was merged
    tree.expect_files_match_version();
    tree.expect_tree_is_sound();
    expect_survives_a_crash(tree);
    if (random() % 3 == 0) flush_runs(tree, random, 1);
    tree.expect_reads_as_written();
    if (testing::Test::HasFailure()) break;
    part = parts.next(tree.versions.current());
  }
  EXPECT_FALSE(parts.has_more());
  return count;
}

// A tree of eight runs, of which the first part has been merged.
struct BegunMerge {
  BegunMerge() {
    std::mt19937_64 random(1);
    flush_runs(tree, random, 8);
    const auto whole = pick_merge(tree.versions.current(), tree.picker_state(false));
    EXPECT_TRUE(tree.merge(parts.begin(whole.value())).ok());
    EXPECT_TRUE(parts.has_more());
  }

  Tree tree;
  MergeParts parts{1};
};

TEST(MergeParts, ReadAsWrittenBehindEachOfThem) {  // [VER-1] [VER-2] [VER-3]
  for (uint64_t seed = 1; seed <= environment_number("ASHLAR_SEEDS", 4); ++seed) {
    std::mt19937_64 random(seed);
    Tree tree(seed);
    for (int round = 0; round < 4; ++round) {
      flush_runs(tree, random, kMinimumRunsBeforeDistribution, seed % 2 == 0);
      if (random() % 2 == 0) tree.take_snapshot();
      tree.now_ms += 50;
      const auto state = tree.picker_state(round % 2 == 0);
      auto plan = round == 3 ? plan_full_merge(tree.versions.current(), state)
                             : pick_merge(tree.versions.current(), state);
      ASSERT_TRUE(plan.has_value());
      EXPECT_GE(merge_in_parts(tree, random, std::move(*plan)), 2) << round;
      if (HasFailure()) FAIL() << "seed " << seed << ", round " << round;
    }
  }
}

TEST(MergeParts, LeaveNoRunThatWasThereWhenTheyBegan) {
  std::mt19937_64 random(1);
  Tree tree;
  flush_runs(tree, random, 8);
  const uint64_t newest = tree.versions.current()->runs.front()->number;
  merge_in_parts(tree, random, *pick_merge(tree.versions.current(), tree.picker_state(false)));
  for (const auto& run : tree.versions.current()->runs) EXPECT_GT(run->number, newest);
}

TEST(MergeParts, LeaveWhatAFlushHasSettledMeanwhile) {
  BegunMerge begun;
  Tree& tree = begun.tree;
  for (int i = 100; i < 200; ++i) tree.set("later" + std::to_string(i), std::string(60, 'v'));
  ASSERT_TRUE(tree.flush().ok());
  const auto settled = tree.versions.current()->partitions.back()->bottom;
  ASSERT_NE(settled, nullptr);
  while (const auto part = begun.parts.next(tree.versions.current())) {
    ASSERT_TRUE(tree.merge(*part).ok());
  }
  EXPECT_TRUE(tree.versions.current()->runs.empty());
  EXPECT_EQ(tree.versions.current()->partitions.back()->bottom, settled);
  tree.expect_reads_as_written();
}

TEST(MergeParts, OfWhichOneLeavesNothing) {
  std::mt19937_64 random(1);
  Tree tree;
  flush_runs(tree, random, 3);
  for (int i = 100; i < 700; ++i) tree.del("key" + std::to_string(i));
  ASSERT_TRUE(tree.flush().ok());
  EXPECT_GE(merge_in_parts(tree, random, *plan_full_merge(tree.versions.current(), {})), 3);
  // And all of them.
  for (int i = 100; i < 1000; ++i) tree.del("key" + std::to_string(i));
  ASSERT_TRUE(tree.flush().ok());
  merge_in_parts(tree, random, *plan_full_merge(tree.versions.current(), {}));
}

// At the bottom an entry has lost the sequence that tells it from range tombstones.
TEST(MergeParts, AreNotMadeOfRunsWithRangeTombstones) {
  std::mt19937_64 random(1);
  Tree tree;
  flush_runs(tree, random, 4);
  tree.del_range("key2", "key3");
  flush_runs(tree, random, 4);
  MergeParts parts(1);
  const MergePlan plan =
      parts.begin(*pick_merge(tree.versions.current(), tree.picker_state(false)));
  EXPECT_EQ(plan.runs.size(), tree.versions.current()->runs.size());
  EXPECT_TRUE(plan.end.empty());
  EXPECT_FALSE(parts.has_more());
}

TEST(MergeParts, AreNotMadeOfSmallMerges) {
  std::mt19937_64 random(1);
  Tree tree;
  flush_runs(tree, random, 8);
  MergeParts parts(64 << 20);
  EXPECT_TRUE(
      parts.begin(*pick_merge(tree.versions.current(), tree.picker_state(false))).end.empty());
  EXPECT_FALSE(parts.has_more());
}

TEST(MergeParts, ThatAreGivenUpLeaveTheRestToOthers) {
  BegunMerge begun;
  auto& [tree, parts] = begun;
  parts.give_up();
  EXPECT_FALSE(parts.next(tree.versions.current()));
  tree.expect_reads_as_written();
  ASSERT_TRUE(tree.merge_everything().ok());
  EXPECT_TRUE(tree.versions.current()->runs.empty());
  tree.expect_reads_as_written();
}

TEST(MergeParts, EndWhereOneWasNotDone) {
  BegunMerge begun;
  auto& [tree, parts] = begun;
  ASSERT_TRUE(parts.next(tree.versions.current()).has_value());
  ASSERT_TRUE(parts.has_more());
  EXPECT_FALSE(parts.next(tree.versions.current()).has_value());
  EXPECT_FALSE(parts.has_more());
}

TEST(RunBorders, AreThoseOfEarlierRuns) {
  std::mt19937_64 random(1);
  Tree tree;
  flush_runs(tree, random, 5);
  const auto version = tree.versions.current();
  const auto& runs = version->runs;
  EXPECT_GE(runs.back()->tables.size(), 3u);
  EXPECT_EQ(common_borders(*version, runs).size(), runs.back()->tables.size() - 1);
}

TEST(RunBorders, LieWherePartitionsBegin) {
  std::mt19937_64 random(1);
  Tree tree;
  flush_runs(tree, random, 1, true);
  flush_runs(tree, random, 3);
  const auto version = tree.versions.current();
  ASSERT_GE(version->partitions.size(), 3u);
  const auto borders = common_borders(*version, version->runs);
  EXPECT_GE(borders.size(), 2u);
  for (const std::string& border : borders) {
    EXPECT_EQ(version->partitions[version->partition_of(border)]->lower, border);
  }
}

TEST(RunBorders, ThatATableReachesAcrossAreNotCommon) {
  std::mt19937_64 random(1);
  Tree tree;
  flush_runs(tree, random, 3);
  const std::size_t borders = tree.versions.current()->runs.front()->tables.size() - 1;
  ASSERT_GE(borders, 2u);
  tree.set("key0", "first of all");
  tree.set("key9999", "last of all");
  tree.context.least_table_bytes = 64 << 10;
  ASSERT_TRUE(tree.flush().ok());
  auto version = tree.versions.current();
  ASSERT_EQ(version->runs.front()->tables.size(), 1u);
  EXPECT_TRUE(common_borders(*version, version->runs).empty());
  // Runs that follow are cut where those before it were.
  tree.context.least_table_bytes = 2048;
  flush_runs(tree, random, 1);
  version = tree.versions.current();
  EXPECT_EQ(version->runs.front()->tables.size() - 1, borders);
}

}  // namespace
}  // namespace ashlar
