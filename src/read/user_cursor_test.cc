#include "read/user_cursor.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "base/epoch.h"
#include "base/key_space.h"
#include "memtable/memtable_test_support.h"

namespace ashlar {
namespace {

// Cursors over one memtable, which tell how many keys they passed.
class UserCursorTest : public testing::Test {
 protected:
  UserCursorTest() {
    auto view = std::make_shared<ReadView>();
    view->active = memtable_.shared();
    auto version = std::make_shared<Version>();
    version->complete();
    view->version = std::move(version);
    view_ = std::move(view);
    current_.store(view_.get());
  }

  using Entries = std::vector<std::pair<std::string, std::string>>;

  static std::string key(int number) { return "key:" + std::to_string(10000 + number); }

  void set(const std::string& key) {
    const std::lock_guard lock(commit_mutex_);
    ++last_sequence_;
    memtable_.set(key, last_sequence_, std::to_string(last_sequence_));
    if (empty_.has_any()) empty_.note_set(key);
  }
  void del(const std::string& key) {
    const std::lock_guard lock(commit_mutex_);
    memtable_.add({key, ++last_sequence_, "", EntryKind::kDelete});
  }
  // The range as of that sequence; adds what it passed to dead_.
  Entries scan(const CursorBoundsView& bounds, SequenceNumber visible) {
    const EpochGuard guard;
    Entries entries;
    UserCursor cursor(*view_, visible, 1000, bounds, &pool_, listener_, &empty_);
    for (; cursor.valid(); cursor.next()) {
      entries.emplace_back(cursor.entry().key, cursor.entry().value);
    }
    EXPECT_TRUE(cursor.status().ok());
    return entries;
  }
  // The first or the last key of all, or "-".
  std::string first(bool reverse) {
    const Entries found =
        scan({.from = "key:", .to = "key;", .reverse = reverse, .limit = 1}, last_sequence_);
    return found.empty() ? "-" : found.front().first;
  }
  // Sets and deletes so many keys again and again, and looks at parts of them from both sides, now
  // and as they were.
  void compare_with_map(int key_count);

  TestMemtable memtable_;
  std::shared_ptr<const ReadView> view_;
  std::atomic<const ReadView*> current_{nullptr};
  SourcePool pool_{current_};
  FairMutex commit_mutex_;
  SequenceNumber last_sequence_ = 0;
  EmptyStretches empty_{&commit_mutex_, &last_sequence_,
                        [this]() -> EmptyStretches::Moment { return {last_sequence_, 1000}; }};
  uint64_t dead_ = 0;
  const UserCursor::ScanListener listener_ = [this](const UserCursor::Report& report) {
    dead_ += report.dead;
  };
};

// [EMPTY-1] Each look passes what was deleted since some looks, not all that ever was.
TEST_F(UserCursorTest, KeysTakenFromEitherEndAreNotPassedAgainAndAgain) {
  constexpr int kKeys = 2000;
  for (const bool reverse : {false, true}) {
    for (int i = 0; i < kKeys; ++i) set(key(i));
    dead_ = 0;
    for (int i = 0; i < kKeys; ++i) {
      const std::string taken = key(reverse ? kKeys - 1 - i : i);
      ASSERT_EQ(first(reverse), taken);
      del(taken);
    }
    EXPECT_EQ(first(reverse), "-");
    EXPECT_LT(dead_, 20 * kKeys) << (reverse ? "reverse" : "forward");
  }
}

// [EMPTY-1] One key stays at the other end, in front of which others come and go.
TEST_F(UserCursorTest, KeysSetInFrontOfThoseThatWereTakenAreFoundAtOnce) {
  constexpr int kKeys = 2000;
  for (const bool reverse : {false, true}) {
    const std::string stays = key(reverse ? 0 : kKeys);
    set(stays);
    dead_ = 0;
    for (int i = 1; i < kKeys; ++i) {
      const std::string taken = key(reverse ? i : kKeys - i);
      set(taken);
      ASSERT_EQ(first(reverse), taken);
      del(taken);
      ASSERT_EQ(first(reverse), stays);
    }
    del(stays);
    EXPECT_LT(dead_, 20 * kKeys) << (reverse ? "reverse" : "forward");
  }
}

// [EMPTY-1] The first key of all stays, and the one behind it is taken.
TEST_F(UserCursorTest, KeysTakenBehindOneThatStaysAreNotPassedAgainAndAgain) {
  constexpr int kKeys = 2000;
  for (const bool reverse : {false, true}) {
    for (int i = 0; i <= kKeys; ++i) set(key(i));
    dead_ = 0;
    for (int i = 1; i <= kKeys; ++i) {
      const std::string taken = key(reverse ? kKeys - i : i);
      const Entries found =
          scan({.from = "key:", .to = "key;", .reverse = reverse, .limit = 2}, last_sequence_);
      ASSERT_EQ(found.size(), 2u);
      ASSERT_EQ(found.back().first, taken);
      del(taken);
    }
    EXPECT_LT(dead_, 40 * kKeys) << (reverse ? "reverse" : "forward");
    std::string end;
    ASSERT_TRUE(empty_.pass(key(kKeys / 2), {last_sequence_, 1000}, &end));
    EXPECT_GE(end, key(kKeys - 50));
  }
}

TEST_F(UserCursorTest, RangesOverMuchThatIsSparseLeaveOthersTheirStretches) {
  for (int i = 0; i <= 4000; ++i) i % 10 == 0 ? set(key(i)) : del(key(i));
  for (int look = 0; look < 2; ++look) {
    empty_.found_empty("queue:", "queue;", {last_sequence_, 1000});
  }
  for (int i = 0; i < 200; ++i) {
    const bool reverse = i % 2 == 0;
    ASSERT_EQ(scan({.from = "key:", .to = "key;", .reverse = reverse}, last_sequence_).size(),
              401u);
  }
  std::string end;
  EXPECT_TRUE(empty_.pass("queue:", {last_sequence_, 1000}, &end));
}

// Asking where the next live key is costs more than to pass the few keys up to there.
TEST_F(UserCursorTest, RunsOfDeadKeysAreWalkedThroughUnlessTheyAreLong) {
  constexpr int kRuns = 50;
  for (const int dead_keys : {40, 600}) {
    dead_ = 0;
    for (int i = 0; i < kRuns * dead_keys; ++i) {
      i % dead_keys == 0 ? set(key(i)) : del(key(i));
    }
    ASSERT_EQ(scan({.from = "key:", .to = "key;"}, last_sequence_).size(), kRuns);
    if (dead_keys == 40) {
      EXPECT_GT(dead_, 38 * kRuns);
    } else {
      EXPECT_LT(dead_, 40 * kRuns);
    }
  }
}

void UserCursorTest::compare_with_map(int key_count) {
  using Map = std::map<std::string, std::string>;
  std::mt19937_64 random(5);
  const auto any_key = [&] { return key(static_cast<int>(random() % key_count)); };
  Map live;
  std::vector<std::pair<SequenceNumber, Map>> moments{{0, {}}};
  for (int round = 0; round < 6000; ++round) {
    if (random() % 100 == 0) {
      for (const auto& [gone, value] : live) del(gone);
      live.clear();
    }
    const std::string changed = any_key();
    if (random() % 3 == 0) {
      set(changed);
      live[changed] = std::to_string(last_sequence_);
    } else {
      del(changed);
      live.erase(changed);
    }
    if (random() % 50 == 0) moments.emplace_back(last_sequence_, live);
    const bool is_past = random() % 4 == 0;
    const auto& [visible, past] = moments[random() % moments.size()];
    const Map& shown = is_past ? past : live;
    const std::string from = random() % 2 == 0 ? "key:" : any_key();
    const std::string to = random() % 2 == 0 ? "key;" : any_key();
    const bool reverse = random() % 2 == 0;
    Entries wanted;
    if (from < to) wanted.assign(shown.lower_bound(from), shown.lower_bound(to));
    if (reverse) std::reverse(wanted.begin(), wanted.end());
    if (wanted.size() > 3) wanted.resize(3);
    ASSERT_EQ(scan({.from = from, .to = to, .reverse = reverse, .limit = 3},
                   is_past ? visible : last_sequence_),
              wanted)
        << "round " << round << " from " << from << " to " << to << (reverse ? " reverse" : "");
  }
}

TEST_F(UserCursorTest, ShowsWhatIsSetInStretchesThatWereEmpty) {  // [EMPTY-1]
  compare_with_map(200);
}

TEST_F(UserCursorTest, ShowsOfManyVersionsTheOneThatIsVisible) {
  compare_with_map(5);
}

// Users' keys lie on both sides of the system keys.
TEST_F(UserCursorTest, AStretchThatEndsBehindTheSystemKeysDoesNotHideThem) {
  const std::string system_key = std::string(kSystemKeysBegin) + "key";
  set("first");
  for (int i = 0; i < 600; ++i) del(key(i));
  set(system_key);
  set(std::string(kSystemKeysEnd));
  for (int round = 0; round < 5; ++round) {
    ASSERT_EQ(scan({.from = {}, .to = {}, .user_keys = true}, last_sequence_).size(), 2u);
    const Entries found = scan({.from = kSystemKeysBegin, .to = kSystemKeysEnd}, last_sequence_);
    ASSERT_EQ(found.size(), 1u) << round;
    EXPECT_EQ(found.front().first, system_key);
  }
}

}  // namespace
}  // namespace ashlar
