#include "read/late_marks.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>

#include "read/marks_test_support.h"

namespace ashlar {
namespace {

class LateMarks : public MarksTest {
 protected:
  void delete_all() {
    for (int i = 0; i < kKeys; ++i) tree_.del(key_of(i));
  }
  void mark() { mark_late(*tree_.versions.current(), {memtable_.shared()}, stop_); }
  void delete_all_and_expect_what_is_set_again() {
    delete_all();
    ASSERT_TRUE(tree_.flush().ok());
    tree_.set(key_of(7), "again");
    ASSERT_TRUE(tree_.flush().ok());
    mark();
    EXPECT_EQ(first_live(newest_run()), key_of(7));
  }

  std::atomic<bool> stop_{false};
};

TEST_F(LateMarks, ATableThatWasFlushedBesideDeletionsGetsTheirMarks) {
  set_all();
  ASSERT_TRUE(tree_.flush().ok());
  delete_in_memtable(0, kKeys - 5);
  EXPECT_EQ(first_live(newest_run()), key_of(0));
  mark();
  EXPECT_EQ(first_live(newest_run()), key_of(kKeys - 5));
  EXPECT_EQ(first_live(newest_run(), tree_.sequence()), key_of(0)) << "for earlier readers";
}

TEST_F(LateMarks, ATableThatWasMergedGetsThoseOfRunsThatWereNot) {
  set_all();
  ASSERT_TRUE(tree_.flush().ok());
  ASSERT_TRUE(tree_.merge_everything().ok());
  delete_all();
  ASSERT_TRUE(tree_.flush().ok());
  EXPECT_EQ(first_live(bottom()), key_of(0));
  mark();
  EXPECT_EQ(first_live(bottom()), "-");
}

TEST_F(LateMarks, WhatWasSetBehindADeletionStays) {
  set_all();
  delete_all_and_expect_what_is_set_again();
}

TEST_F(LateMarks, WhatWasSetBehindTheDeletionOfSomethingOlderStays) {
  set_all();
  ASSERT_TRUE(tree_.flush().ok());
  delete_all_and_expect_what_is_set_again();
}

TEST_F(LateMarks, LeavesOfTombstonesAndDeletedSetsArePassedAsAWhole) {
  for (int i = 0; i < kKeys; ++i) {
    if (i % 10 != 0) {
      tree_.set(key_of(i), "value");
    } else {
      tree_.del(key_of(i));
    }
  }
  ASSERT_TRUE(tree_.flush().ok());
  constexpr std::size_t kSteps = 20;
  ASSERT_GT(newest_run().front()->summary.tombstone_count, 0u);
  for (int i = 0; i < kKeys; i += 10) delete_in_memtable(i + 1, i + 10);
  mark();
  EXPECT_EQ(first_live(newest_run(), kMaximumSequence, kSteps), "-");
  EXPECT_EQ(first_live(newest_run(), tree_.sequence()), key_of(1)) << "for earlier readers";
}

// So that a pass over all deletions is made once for each table.
TEST_F(LateMarks, ATableIsLookedAtOnceUnlessItWasNotInMemory) {
  set_all();
  ASSERT_TRUE(tree_.flush().ok());
  mark();
  delete_in_memtable(0, kKeys);
  mark();
  EXPECT_EQ(first_live(newest_run()), key_of(0)) << "whoever deletes marks by himself by now";
  for (const auto& table : newest_run()) {
    const auto image = table->reader->image().release();
    const EpochGuard guard;
    const std::string key(table->summary.smallest_key);
    table->reader->mark_dead(key, hash_key(key), sequence_);
  }
  for (const auto& table : newest_run()) ASSERT_TRUE(table->reader->make_resident().ok());
  mark();
  EXPECT_EQ(first_live(newest_run()), "-");
}

}  // namespace
}  // namespace ashlar
