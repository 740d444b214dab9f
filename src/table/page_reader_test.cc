// How often the disk is asked while a table that is not in memory is read in order.
#include "table/page_reader.h"

#include <gtest/gtest.h>

#include "table/table_test_support.h"

namespace ashlar {
namespace {

class ReadAhead : public testing::TestWithParam<Compression>, protected TableTestBase {
 protected:
  static constexpr uint64_t kExpectedNone = UINT64_MAX;
  static constexpr uint64_t kPages = 10000 * 100 / kPageBytes;  // at least

  ReadAhead() {
    std::mt19937_64 random(7);
    for (int i = 0; i < 10000; ++i) {
      entries_.push_back({"key" + std::to_string(100000 + i), 5, random_bytes(random, 100, 256)});
    }
    summary_ = build(entries_, {}, GetParam());
    table_ = open(summary_);
    env.record_history(false);
  }

  // Of `count` entries from entries_[from] on, where the cache holds no page of the table.
  uint64_t reads_of(std::size_t from, std::size_t count, uint64_t expected) {
    cache.erase_file(kFileNumber);
    const auto it = table_->new_iterator();
    const uint64_t before = env.calls(SimCall::kRead);
    it->expect(expected);
    it->seek(entries_[from].key, kMaximumSequence);
    for (std::size_t i = 0; i < count; ++i, it->next()) {
      EXPECT_TRUE(it->valid() && same_entry(it->entry(), entries_[from + i])) << from + i;
      if (!it->valid()) break;
    }
    return env.calls(SimCall::kRead) - before;
  }

  std::vector<TestEntry> entries_;
  TableSummary summary_;
  std::shared_ptr<Table> table_;
};

INSTANTIATE_TEST_SUITE_P(Compressions, ReadAhead,
                         testing::Values(Compression::kNone, Compression::kLz4));

TEST_P(ReadAhead, TheShareBeforeAKeyIsMostlyKnownWithoutItsLeaf) {
  const uint64_t before = env.calls(SimCall::kRead);
  for (std::size_t i = 0; i < 50; ++i) {
    EXPECT_NEAR(table_->share_before(entries_[200 * i + 7].key).value(), 0.02 * i, 0.01);
  }
  EXPECT_LT(env.calls(SimCall::kRead) - before, 10u);
  EXPECT_EQ(table_->share_before("a").value(), 0);
  EXPECT_EQ(table_->share_before("z").value(), 1);
}

TEST_P(ReadAhead, ScansInEitherDirectionReadManyPagesAtOnce) {
  const auto it = table_->new_iterator();
  for (const bool forward : {true, false}) {
    cache.erase_file(kFileNumber);
    const uint64_t before = env.calls(SimCall::kRead);
    forward ? expect_forward(*it, entries_) : expect_backward(*it, entries_);
    EXPECT_LT(env.calls(SimCall::kRead) - before, kPages / 8) << forward;
  }
}

TEST_P(ReadAhead, ARangeOfKnownLengthIsReadAtOnce) {
  const uint64_t fences = reads_of(5000, 1, 1) - 1;
  EXPECT_EQ(reads_of(5000, 100, 100), fences + 1);
  EXPECT_GT(reads_of(5000, 100, kExpectedNone), fences + 1);
}

TEST_P(ReadAhead, ARangeIsReadAtOnceWhereverInALeafItBegins) {
  ASSERT_TRUE(table_->load_outline().ok());
  for (const std::size_t count : {10u, 100u}) {
    for (std::size_t from = 5000; from < 5200; ++from) {
      ASSERT_EQ(reads_of(from, count - 1, count), 1u) << count << " from " << from;
    }
  }
}

TEST_P(ReadAhead, ARangeOfLongRecordsIsReadAtOnce) {
  entries_.resize(400);
  for (TestEntry& entry : entries_) entry.value.resize(900, 'v');
  table_ = open(build(entries_, {}, GetParam()));
  ASSERT_TRUE(table_->load_outline().ok());
  for (std::size_t from = 100; from < 120; ++from) EXPECT_EQ(reads_of(from, 47, 48), 1u) << from;
}

TEST_P(ReadAhead, ARangeWhoseFirstLeafIsCachedReadsTheOthersAtOnce) {
  ASSERT_TRUE(table_->load_outline().ok());
  reads_of(5000, 1, 1);
  const uint64_t before = env.calls(SimCall::kRead);
  const auto it = table_->new_iterator();
  it->expect(400);
  it->seek(entries_[5000].key, kMaximumSequence);
  for (int i = 1; i < 400; ++i) it->next();
  EXPECT_TRUE(same_entry(it->entry(), entries_[5399]));
  EXPECT_EQ(env.calls(SimCall::kRead) - before, 1u);
}

TEST_P(ReadAhead, WhatIsCachedIsNotReadAgain) {
  reads_of(2000, 500, 500);
  const uint64_t before = env.calls(SimCall::kRead);
  const auto it = table_->new_iterator();
  it->seek(entries_[2000].key, kMaximumSequence);
  for (int i = 0; i < 400; ++i) it->next();
  EXPECT_TRUE(same_entry(it->entry(), entries_[2400]));
  EXPECT_EQ(env.calls(SimCall::kRead), before);
}

TEST_P(ReadAhead, AGetKeepsNoOtherPagesOfItsGroup) {
  cache.erase_file(kFileNumber);
  constexpr std::size_t kGets = 10;
  for (std::size_t i = 0; i < kGets; ++i) {
    expect_lookup(*table_, entries_, entries_[i * 1000].key, kMaximumSequence);
  }
  EXPECT_LE(cache.statistics().bytes, 2 * kGets * kPageBytes);  // of the maplet, and a leaf
}

TEST_P(ReadAhead, GetsInOrderReadAGroupOnce) {
  const uint64_t pages_at_once = GetParam() == Compression::kNone ? 1 : kPagesPerGroup;
  for (const bool forward : {true, false}) {
    cache.erase_file(kFileNumber);
    const uint64_t before = env.calls(SimCall::kRead);
    for (std::size_t i = 0; i < entries_.size(); ++i) {
      const std::size_t at = forward ? i : entries_.size() - 1 - i;
      expect_lookup(*table_, entries_, entries_[at].key, kMaximumSequence);
    }
    EXPECT_LT(env.calls(SimCall::kRead) - before, 2 * kPages / pages_at_once) << forward;
  }
}

TEST_P(ReadAhead, WithTheOutlineNothingButLeavesIsRead) {
  ASSERT_TRUE(table_->load_outline().ok());
  EXPECT_EQ(reads_of(5000, 100, 100), 1u);
  expect_lookup(*table_, entries_, entries_[0].key, kMaximumSequence);  // by the maplet
  cache.erase_file(kFileNumber);
  const uint64_t before = env.calls(SimCall::kRead);
  expect_lookup(*table_, entries_, entries_[7777].key, kMaximumSequence);
  EXPECT_EQ(env.calls(SimCall::kRead) - before, 1u);
}

TEST_P(ReadAhead, AScanDisplacesLittle) {
  fill_cache();
  expect_forward(*table_->new_iterator(), entries_);
  cache.erase_file(kFileNumber + 1);
  EXPECT_LT(cache.statistics().bytes, kPages / 4 * kPageBytes);
}

TEST_P(ReadAhead, GetsInOrderReadNoMoreThroughAFullCache) {
  const auto count_reads = [&] {
    const uint64_t before = env.calls(SimCall::kRead);
    for (const TestEntry& entry : entries_)
      expect_lookup(*table_, entries_, entry.key, kMaximumSequence);
    return env.calls(SimCall::kRead) - before;
  };
  const uint64_t through_empty = count_reads();
  fill_cache();
  EXPECT_LE(count_reads(), through_empty + through_empty / 10);
}

TEST_P(ReadAhead, DamageFurtherOnConcernsNobodyWhoDoesNotGetThere) {
  // Somewhere near the middle of the file, and so of the entries.
  ASSERT_TRUE(env.flip_bit(path, summary_.file_bytes * 4).ok());
  const auto it = table_->new_iterator();
  std::size_t shown = 0;
  for (it->seek_first(); it->valid(); it->next()) {
    ASSERT_TRUE(same_entry(it->entry(), entries_[shown++]));
  }
  ASSERT_TRUE(it->status().is(StatusCode::kCorruption));
  ASSERT_GT(shown, 100u);
  cache.erase_file(kFileNumber);
  reads_of(shown - 50, 50, kExpectedNone);
  cache.erase_file(kFileNumber);
  reads_of(shown - 50, 50, 50);
}

}  // namespace
}  // namespace ashlar
