#include "read/dead_marker.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>

#include "read/marks_test_support.h"

namespace ashlar {
namespace {

class DeadMarkerTest : public MarksTest {
 protected:
  void SetUp() override {
    set_all();
    ASSERT_TRUE(tree_.flush().ok());
    ASSERT_TRUE(tree_.merge_everything().ok());
  }

  // As one commit, but that each has a sequence.
  void commit_deletions(int from, int to) {
    const std::size_t begin = memtable_->used_bytes();
    delete_in_memtable(from, to);
    commits_.add(begin, memtable_->used_bytes(), static_cast<std::size_t>(to - from));
  }
  void mark() {
    const auto view = std::make_shared<ReadView>();
    view->active = memtable_.shared();
    view->version = tree_.versions.current();
    DeadMarker marker;
    marker.take(std::atomic<const ReadView*>(view.get()), &commits_);
    marker.mark();
  }

  UnmarkedCommits commits_;
};

TEST_F(DeadMarkerTest, SingleDeletionsAreDueTogether) {
  int deleted = 0;
  for (int round = 0; round < 3; ++round) {
    for (std::size_t i = 0; i < UnmarkedCommits::kOperations; ++i, ++deleted) {
      EXPECT_FALSE(commits_.are_due());
      commit_deletions(deleted, deleted + 1);
    }
    EXPECT_TRUE(commits_.are_due());
    mark();
    EXPECT_EQ(first_live(bottom()), key_of(deleted));
  }
}

TEST_F(DeadMarkerTest, MarksAllOfCommitsOfAnySize) {
  int deleted = 0;
  for (const int count : {1, 15, 16, 17, 255, 256, 300}) {
    commit_deletions(deleted, deleted + count);
    deleted += count;
    mark();
    EXPECT_EQ(first_live(bottom()), key_of(deleted));
    EXPECT_EQ(first_live(bottom(), sequence_ - 1), key_of(0)) << "for earlier readers";
  }
}

TEST_F(DeadMarkerTest, SetsAndDeletedRangesOfTheSameCommitMarkNothing) {
  const std::size_t begin = memtable_->used_bytes();
  delete_in_memtable(0, 3);
  memtable_.set(key_of(3), sequence_, "again");
  memtable_.del_range(key_of(3), key_of(4), sequence_);
  commits_.add(begin, memtable_->used_bytes(), 5);
  mark();
  EXPECT_EQ(first_live(bottom()), key_of(3));
}

// Of more runs than a KeySearch takes, too.
TEST_F(DeadMarkerTest, MarksInEveryTableThatHasTheKey) {
  for (int runs = 1; runs <= 40; ++runs) {
    set_all();
    ASSERT_TRUE(tree_.flush().ok());
    commit_deletions(0, runs);
    mark();
    const auto version = tree_.versions.current();
    for (const auto& table : version->all_tables()) {
      ASSERT_EQ(first_live({table}), key_of(runs));
    }
  }
}

}  // namespace
}  // namespace ashlar
