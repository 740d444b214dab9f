#include "compaction/merging_iterator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>

#include "base/entry_batch.h"
#include "base/limits.h"
#include "table/table_test_support.h"

namespace ashlar {
namespace {

// Walks a list; reports an error instead of entry `broken_at`.
class ListIterator : public EntryIterator {
 public:
  explicit ListIterator(std::vector<TestEntry> entries, std::size_t broken_at = SIZE_MAX)
      : entries_(std::move(entries)), broken_at_(broken_at) {}

  bool valid() const override { return at_ < entries_.size() && status_.ok(); }
  const EntryView& entry() const override { return view_; }
  void seek_first() override { go(0); }
  void seek_last() override { go(entries_.size() - 1); }
  void seek(std::string_view key, SequenceNumber sequence) override {
    go(static_cast<std::size_t>(
        std::partition_point(entries_.begin(), entries_.end(),
                             [&](const TestEntry& entry) {
                               return entry_before(entry.key, entry.sequence, key, sequence);
                             }) -
        entries_.begin()));
  }
  void next() override { go(at_ + 1); }
  void previous() override { go(at_ - 1); }
  std::size_t take_batch(EntryBatch* batch, std::size_t most) override {
    return take(batch, most, 1);
  }
  std::size_t take_batch_back(EntryBatch* batch, std::size_t most) override {
    return take(batch, most, -1);
  }
  SequenceNumber newest() const override {
    SequenceNumber newest = 0;
    for (const TestEntry& entry : entries_) newest = std::max(newest, entry.sequence);
    return newest;
  }
  const Status& status() const override { return status_; }

 private:
  // `step`: 1 or -1; beyond either end a place is too large.
  std::size_t take(EntryBatch* batch, std::size_t most, int step) {
    std::size_t taken = 0;
    batch->begin();
    batch->distinct = true;
    std::size_t at = at_;
    for (; taken < std::min(most, std::size_t{5}) && at < entries_.size() && at != broken_at_;
         at += static_cast<std::size_t>(step)) {
      const EntryView entry = entries_[at].view();
      std::construct_at(&batch->entries[taken], entry);
      batch->note(entry);
      if (taken > 0 && entry.key == batch->entries[taken - 1].key) batch->distinct = false;
      ++taken;
    }
    if (taken > 0) go(at - static_cast<std::size_t>(step));
    return taken;
  }
  void go(std::size_t at) {
    at_ = at;
    if (at_ < entries_.size() && at_ == broken_at_) status_ = Status::corruption("broken");
    if (valid()) view_ = entries_[at_].view();
  }

  const std::vector<TestEntry> entries_;
  const std::size_t broken_at_;
  std::size_t at_ = SIZE_MAX;
  EntryView view_;
  Status status_;
};

// Every seek leads to one end, as it may in a table whose fences or prefix are wrong.
class MisledIterator : public ListIterator {
 public:
  MisledIterator(std::vector<TestEntry> entries, bool to_last)
      : ListIterator(std::move(entries)), to_last_(to_last) {}
  void seek(std::string_view, SequenceNumber) override { to_last_ ? seek_last() : seek_first(); }

 private:
  const bool to_last_;
};

std::unique_ptr<EntryIterator> list(std::vector<TestEntry> entries,
                                    std::size_t broken_at = SIZE_MAX) {
  return std::make_unique<ListIterator>(std::move(entries), broken_at);
}

// `count` lists with few distinct keys; with `equals`, some entries are in several lists, and the
// value tells which: of equals, those of the list given first come first.
std::pair<std::unique_ptr<MergingIterator>, std::vector<TestEntry>> random_merge(
    std::mt19937_64& random, int count, bool equals) {
  std::vector<std::vector<TestEntry>> lists(static_cast<std::size_t>(count));
  SequenceNumber next = 1;
  for (int i = 0; i < 40 * count; ++i) {
    const SequenceNumber sequence = equals ? random() % 5 + 1 : next++;
    const std::size_t to = random() % lists.size();
    lists[to].push_back({"k" + std::to_string(random() % 15), sequence, std::to_string(to)});
  }
  std::vector<TestEntry> all;
  EntryIterators children;
  for (auto& entries : lists) {
    put_in_order(&entries);
    all.insert(all.end(), entries.begin(), entries.end());
    children.push_back(list(entries));
  }
  std::stable_sort(all.begin(), all.end(), test_entry_before);
  return {std::make_unique<MergingIterator>(std::move(children)), std::move(all)};
}

TEST(MergingIterator, IsOneListBothWays) {  // [ORDER-1]
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    for (const bool equals : {false, true}) {
      std::mt19937_64 random(seed);
      const auto [it, all] = random_merge(random, static_cast<int>(seed % 9) + 1, equals);
      expect_forward(*it, all);
      expect_backward(*it, all);
      expect_seeks(*it, all, random, 300, false);
      if (HasFatalFailure()) FAIL() << "seed " << seed << (equals ? ", equal keys" : "");
    }
  }
}

TEST(MergingIterator, FindsWhatComesBeforeAKey) {
  std::mt19937_64 random(7);
  const auto [it, all] = random_merge(random, 4, false);
  for (int i = 0; i < 200; ++i) {
    const std::string key = "k" + std::to_string(random() % 17);
    auto expected = std::partition_point(all.begin(), all.end(),
                                         [&](const TestEntry& entry) { return entry.key < key; });
    it->expect(random() % 20 + 1);
    it->seek_before(key);
    for (uint64_t steps = random() % 40; expected != all.begin() && steps > 0; --steps) {
      --expected;
      ASSERT_TRUE(it->valid());
      ASSERT_TRUE(same_entry(it->entry(), *expected)) << "before " << key;
      it->previous();
    }
    ASSERT_EQ(it->valid(), expected != all.begin());
  }
}

TEST(MergingIterator, IsOneListWhereChildrenHaveStretchesToThemselves) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<std::vector<TestEntry>> lists(1 + random() % 4);
    std::vector<TestEntry> all;
    std::size_t list_number = 0;
    for (int i = 0; i < 300; ++i) {
      if (random() % 12 == 0) list_number = random() % lists.size();
      const TestEntry entry{"key" + std::to_string(1000 + i / 2), 1000 - SequenceNumber(i), ""};
      lists[list_number].push_back(entry);
      all.push_back(entry);
    }
    EntryIterators children;
    for (auto& entries : lists) children.push_back(list(std::move(entries)));
    MergingIterator it(std::move(children));
    expect_forward(it, all);
    expect_backward(it, all);
    expect_seeks(it, all, random, 500, false);
    if (HasFatalFailure()) FAIL() << "seed " << seed;
  }
}

// Those that are merged ahead are counted already.
TEST(MergingIterator, CountsHowOftenTheNextEntryWasAnotherChilds) {
  std::mt19937_64 random(1);
  std::vector<std::vector<TestEntry>> lists(3);
  std::vector<std::size_t> from;
  for (int i = 0; i < 200; ++i) {
    from.push_back(random() % lists.size());
    lists[from.back()].push_back({"key" + std::to_string(1000 + i), 1, ""});
  }
  EntryIterators children;
  for (auto& entries : lists) children.push_back(list(std::move(entries)));
  MergingIterator it(std::move(children));
  it.seek_first();
  uint64_t switches = 0;
  for (std::size_t i = 0; i < from.size(); ++i, it.next()) {
    if (i > 0 && from[i] != from[i - 1]) ++switches;
    ASSERT_GE(it.switches(), switches) << i;
  }
  EXPECT_EQ(it.switches(), switches);
  it.renew(kMaximumSequence);
  EXPECT_EQ(it.switches(), 0u);
}

TEST(MergingIterator, LeavesOutOnlyWhatANewerVersionHidesFromTheReader) {
  const SequenceNumber visible = 100;
  std::size_t left_out = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    std::mt19937_64 random(seed);
    const auto [it, all] = random_merge(random, static_cast<int>(seed % 5) + 1, false);
    it->hide_older(visible);
    std::string shown_key;
    it->seek_first();
    for (const TestEntry& entry : all) {
      const bool hidden = entry.key == shown_key;
      if (!hidden && entry.sequence <= visible) shown_key = entry.key;
      if (it->valid() && it->entry().key == entry.key && it->entry().sequence == entry.sequence) {
        it->next();
      } else {
        ASSERT_TRUE(hidden) << "seed " << seed << ", " << entry.key << ", " << entry.sequence;
        ++left_out;
      }
    }
    EXPECT_FALSE(it->valid()) << "seed " << seed;
  }
  EXPECT_GT(left_out, 0u);
}

TEST(MergingIterator, SaysOfStretchesWithoutTwoVersionsOfAKeyThatKeysAreDistinct) {
  std::size_t distinct = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    std::mt19937_64 random(seed);
    const auto [it, all] = random_merge(random, static_cast<int>(seed % 5) + 1, false);
    const SequenceNumber visible = seed % 2 == 0 ? all.size() / 2 : kMaximumSequence;
    if (seed % 3 != 0) it->hide_older(visible);
    for (it->seek_first(); it->valid(); it->next()) {
      const EntryView* const entry = &it->entry();
      if (!it->stretch_is_distinct() || entry + 1 == it->stretch_end()) continue;
      ASSERT_NE(entry[0].key, entry[1].key) << "seed " << seed;
      ++distinct;
    }
  }
  EXPECT_GT(distinct, 0u);
}

TEST(MergingIterator, WithoutChildrenOrWithEmptyOnesIsEmpty) {
  MergingIterator none({});
  none.seek_first();
  EXPECT_FALSE(none.valid());
  EntryIterators children;
  children.push_back(list({}));
  children.push_back(list({}));
  MergingIterator empty(std::move(children));
  expect_forward(empty, {});
  expect_backward(empty, {});
  empty.seek("k", kMaximumSequence);
  EXPECT_FALSE(empty.valid());
}

TEST(MergingIterator, AnErrorOfAnyChildEndsItForGood) {
  const std::vector<TestEntry> good = {{"a", 1, ""}, {"c", 1, ""}, {"e", 1, ""}};
  const std::vector<TestEntry> other = {{"b", 1, ""}, {"d", 1, ""}, {"f", 1, ""}};
  for (std::size_t broken_at = 0; broken_at < other.size(); ++broken_at) {
    for (const bool forward : {true, false}) {
      EntryIterators children;
      children.push_back(list(good));
      children.push_back(list(other, broken_at));
      MergingIterator it(std::move(children));
      forward ? it.seek_first() : it.seek_last();
      std::size_t seen = 0;
      for (; it.valid(); forward ? it.next() : it.previous()) ++seen;
      EXPECT_TRUE(it.status().is(StatusCode::kCorruption));
      // What lies behind the damage must not be shown.
      const std::size_t before = forward ? broken_at : other.size() - 1 - broken_at;
      EXPECT_LE(seen, 2 * before);
      EXPECT_GE(seen + 1, 2 * before);
      it.seek_first();
      EXPECT_FALSE(it.valid());
    }
  }
}

TEST(MergingIterator, ASeekThatLeadsToTheWrongSideEndsIt) {
  const std::vector<TestEntry> entries = {{"a", 1, ""}, {"b", 2, ""}, {"c", 3, ""}, {"d", 1, ""}};
  const auto ends = [&](bool to_last, const auto& seek) {
    EntryIterators children;
    children.push_back(list({{"a", 9, ""}}));
    children.push_back(std::make_unique<MisledIterator>(entries, to_last));
    MergingIterator it(std::move(children));
    it.seek_first();
    seek(it);
    return !it.valid() && it.status().is(StatusCode::kCorruption);
  };
  EXPECT_TRUE(ends(false, [](MergingIterator& it) { it.seek("b", kMaximumSequence); }));
  EXPECT_TRUE(ends(false, [](MergingIterator& it) { it.pass_older(5, "c"); }));
  EXPECT_TRUE(ends(true, [](MergingIterator& it) { it.seek_before("b"); }));
  EXPECT_FALSE(ends(false, [](MergingIterator& it) { it.seek("a", kMaximumSequence); }));
}

TEST(MergingIterator, PassesWhatADeletionHidesInOlderChildren) {
  EntryIterators children;
  children.push_back(list({{"b", 9, "new"}, {"f", 2, "hidden"}}));
  children.push_back(list({{"a", 1, ""}, {"c", 2, ""}, {"d", 3, ""}, {"g", 4, ""}}));
  MergingIterator it(std::move(children));
  const auto rest = [&it](bool forward) {
    std::string keys;
    for (; it.valid(); forward ? it.next() : it.previous()) keys += it.entry().key;
    return keys;
  };
  it.seek("a", kMaximumSequence);
  EXPECT_FALSE(it.pass_older(4, "g"));  // there may be something newer in both
  EXPECT_EQ(it.entry().key, "a");
  EXPECT_TRUE(it.pass_older(5, "g"));
  EXPECT_EQ(rest(true), "bfg");
  it.seek("a", kMaximumSequence);
  EXPECT_TRUE(it.pass_older(5, ""));
  EXPECT_EQ(rest(true), "bf");
  it.seek_before("g");
  EXPECT_FALSE(it.pass_older_back(4, "b", "g"));
  EXPECT_TRUE(it.pass_older_back(5, "b", "g"));
  EXPECT_EQ(rest(false), "fba");
  it.seek_before("g");
  EXPECT_TRUE(it.pass_older_back(5, "", "g"));
  EXPECT_EQ(rest(false), "fb");
}

TEST(MergingIterator, AnErrorWhileSeekingBackwardEndsIt) {
  EntryIterators children;
  children.push_back(list({{"a", 1, ""}, {"c", 1, ""}}));
  children.push_back(list({{"b", 1, ""}, {"d", 1, ""}}, 0));
  MergingIterator it(std::move(children));
  it.seek("c", kMaximumSequence);
  ASSERT_TRUE(it.valid());
  it.seek_before("c");
  EXPECT_FALSE(it.valid());
  EXPECT_TRUE(it.status().is(StatusCode::kCorruption));
}

}  // namespace
}  // namespace ashlar
