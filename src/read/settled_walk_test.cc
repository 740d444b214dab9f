#include "read/settled_walk.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <utility>
#include <vector>

#include "compaction/compaction_test_support.h"
#include "memtable/memtable_test_support.h"
#include "read/user_cursor.h"

namespace ashlar {
namespace {

// A tree of small tables in memory, and a memtable above it.
class WalkedTree : public TestTree {
 public:
  static constexpr SequenceNumber kNewest = 1'000'000;

  WalkedTree() {
    context.table_bytes = 32 << 10;
    context.may_keep_image = [](std::size_t) { return true; };
    pool_.enable(true);
  }

  static std::string key(uint64_t number) { return "key" + std::to_string(10'000 + number); }
  void settle() {
    ASSERT_TRUE(flush().ok());
    ASSERT_TRUE(merge_everything().ok());
  }
  void settle_even_keys() {
    for (uint64_t i = 0; i < 4000; i += 2) set(key(i), "a settled value");
    settle();
  }
  // Of the tree as it is at the first call.
  const std::shared_ptr<ReadView>& view() {
    if (view_ != nullptr) return view_;
    view_ = std::make_shared<ReadView>();
    view_->active = memtable.shared();
    view_->version = versions.current();
    current_.store(view_.get());
    return view_;
  }
  UserCursor cursor(const CursorBoundsView& bounds, SequenceNumber visible = kNewest) {
    return {*view(), visible, now_ms, bounds, &pool_, listener_, nullptr};
  }

  TestMemtable memtable;
  UserCursor::Report last_report{};

 private:
  const UserCursor::ScanListener listener_ = [this](const auto& report) { last_report = report; };
  std::shared_ptr<ReadView> view_;
  std::atomic<const ReadView*> current_{nullptr};
  SourcePool pool_{current_};
};

class SettledWalkTest : public testing::Test {
 protected:
  using Outcome = SettledWalk::Outcome;

  SettledWalkTest() { tree_.settle_even_keys(); }

  static std::string key(uint64_t number) { return WalkedTree::key(number); }
  Outcome walk(uint64_t from, uint64_t to) {
    if (!sources_) sources_.emplace(tree_.view(), WalkedTree::kNewest, false, true);
    const std::string first = key(from);
    const std::string end = key(to);
    SettledWalk& walk = sources_->walk();
    shown_.clear();
    Entry entry;
    auto outcome = walk.begin({first, end, UINT64_MAX, WalkedTree::kNewest, tree_.now_ms}, &entry);
    while (outcome == Outcome::kShown) {
      EXPECT_TRUE(shown_.emplace(entry.key, entry.value).second) << entry.key;
      if (!walk.step(&entry)) outcome = walk.find_next(&entry);
    }
    return outcome;
  }

  WalkedTree tree_;
  std::optional<RangeSources> sources_;
  std::map<std::string, std::string> shown_;
};

TEST_F(SettledWalkTest, GoesThroughTablesAndNewerEntriesWithoutGivingUp) {
  ASSERT_GT(tree_.versions.current()->oldest_level().tables().size(), 1u);
  tree_.set(key(100), "hidden in the run");
  tree_.take_snapshot();
  tree_.set(key(100), "in the run");
  tree_.set(key(201), "hidden by the memtable");
  tree_.del(key(300));
  tree_.set(key(400), "expired", tree_.now_ms + 1);
  ASSERT_TRUE(tree_.flush().ok());
  ++tree_.now_ms;
  tree_.memtable.set(key(201), WalkedTree::kNewest, "in the memtable");

  auto wanted = tree_.expected(kMaximumSequence);
  wanted[key(201)] = "in the memtable";
  wanted.erase(key(3998));
  EXPECT_EQ(walk(0, 3998), Outcome::kEnded);
  EXPECT_EQ(shown_, wanted);
  EXPECT_EQ(sources_->walk().dead(), 2u);
}

TEST_F(SettledWalkTest, IsSeldomBegunWhereItIsGivenUpAndAgainWhereItIsNot) {
  for (uint64_t i = 100; i < 200; ++i) tree_.set(key(i), "newer");
  ASSERT_TRUE(tree_.flush().ok());
  int begun = 0;
  int ended = 0;
  for (int i = 0; i < 1000; ++i) {
    EXPECT_EQ(walk(90, 300), Outcome::kGivenUp);
    begun += shown_.empty() ? 0 : 1;
  }
  for (int i = 0; i < 1000; ++i) ended += walk(300, 310) == Outcome::kEnded ? 1 : 0;
  EXPECT_GT(begun, 0);
  EXPECT_LT(begun, 50);
  EXPECT_GT(ended, 950);
}

TEST_F(SettledWalkTest, CursorsTellOfExpiriesAndOfWhatNewerEntriesCost) {
  tree_.set(key(11), "expires", 5000);
  tree_.del(key(20));
  ASSERT_TRUE(tree_.flush().ok());
  for (UserCursor cursor = tree_.cursor({.limit = 50}); cursor.valid(); cursor.next()) {
    EXPECT_EQ(cursor.expires_at_ms(), cursor.entry().key == key(11) ? 5000u : 0u);
  }
  EXPECT_EQ(tree_.last_report.shown, 50u);
  EXPECT_EQ(tree_.last_report.dead, 1u);
  EXPECT_EQ(tree_.last_report.switches, 4u);
}

TEST_F(SettledWalkTest, DeadKeysCountOnceWhereARangeBeginsAnew) {
  for (uint64_t i = 0; i < 20; i += 2) tree_.del(key(i));
  ASSERT_TRUE(tree_.flush().ok());
  EXPECT_EQ(tree_.cursor({}).entry().key, key(20));
  EXPECT_EQ(tree_.last_report.dead, 10u);
}

TEST_F(SettledWalkTest, DamageInANewerTableEndsTheRangeBeforeWhatThatMayHide) {
  tree_.context.may_keep_image = [](std::size_t) { return false; };
  for (uint64_t i = 0; i < 4000; i += 100) tree_.set(key(i), std::string(500, 'n'));
  ASSERT_TRUE(tree_.flush().ok());
  const std::string path = tree_.versions.current()->runs.at(0)->tables.at(0)->path();
  const auto file = tree_.env.open_file(path, {.mode = OpenMode::kReadWrite}).value();
  ASSERT_TRUE(file->write(2 * kPageBytes + 100, "damage").ok());

  const auto wanted = tree_.expected(kMaximumSequence);
  for (const uint64_t from : {0, 900}) {
    UserCursor cursor = tree_.cursor({.from = key(from)});
    for (; cursor.valid(); cursor.next()) {
      ASSERT_EQ(cursor.entry().value, wanted.at(std::string(cursor.entry().key)));
    }
    EXPECT_TRUE(cursor.status().is(StatusCode::kCorruption)) << from;
  }
}

// Keys that begin with one another, with the lowest and the highest byte in them, and of all the
// lengths at which they are put together in another way.
std::string random_walk_key(uint64_t shape, std::mt19937_64& random) {
  std::string key(shape, 'p');
  for (uint64_t left = 1 + random() % 7; left > 0; --left) {
    key.append(shape % 3 == 0 ? 9 : 1, "\0ab\xff"[random() % 4]);
  }
  if (shape % 4 == 1 && random() % 200 == 0) key.append(random() % 2 == 0 ? 200 : 5000, 'l');
  return key;
}

void write_newer_entries(WalkedTree* tree, uint64_t shape, std::mt19937_64& random) {
  for (int i = 0; i < 80; ++i) {
    const std::string key = random_walk_key(shape, random);
    const uint64_t kind = random() % 40;
    if (kind < 10) {
      tree->del(key);
    } else if (kind == 10) {
      tree->set(key, std::string(kLargeValueBytes, 'L'));
    } else {
      tree->set(key, std::to_string(random()), kind < 20 ? tree->now_ms + kind : 0);
    }
    if (i % 20 == 0) tree->take_snapshot();
  }
  ASSERT_TRUE(tree->flush().ok());
}

TEST(SettledWalk, RangesOverKeysOfAllShapesShowWhatWasWritten) {
  for (uint64_t shape = 0; shape < 36; ++shape) {
    std::mt19937_64 random(shape);
    WalkedTree tree;
    for (int i = 0; i < 1500; ++i) {
      tree.set(random_walk_key(shape, random), std::string(random() % 200, "v\0"[i % 2]));
    }
    tree.settle();
    const SequenceNumber settled_at = tree.sequence();
    for (uint64_t runs = random() % 6; runs > 0; --runs) write_newer_entries(&tree, shape, random);
    tree.now_ms += 15;
    for (const SequenceNumber visible : {WalkedTree::kNewest, settled_at}) {
      const auto wanted = tree.expected(visible);
      for (int range = 0; range < 100; ++range) {
        const std::string from = random_walk_key(shape, random);
        const std::string to = range % 2 == 0 ? "" : random_walk_key(shape, random);
        uint64_t left = range % 20 == 0 ? UINT64_MAX : 1 + random() % 60;
        UserCursor cursor = tree.cursor({.from = from, .to = to, .limit = left}, visible);
        for (auto at = wanted.lower_bound(from);
             at != wanted.end() && before_end(at->first, to) && left-- > 0; ++at, cursor.next()) {
          ASSERT_TRUE(cursor.valid()) << "shape " << shape;
          ASSERT_EQ(cursor.entry().key, at->first) << "shape " << shape;
          ASSERT_EQ(cursor.entry().value, at->second) << "shape " << shape;
        }
        ASSERT_TRUE(!cursor.valid() && cursor.status().ok()) << "shape " << shape;
      }
    }
  }
}

}  // namespace
}  // namespace ashlar
