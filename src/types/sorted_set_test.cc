#include "types/sorted_set.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "env/sim/sim_env.h"
#include "txn/transaction_state.h"
#include "types/erasure_counts.h"

namespace ashlar::redis::sorted_set_test {
namespace {

constexpr Key kKey{0, "z"};
constexpr std::string_view kScoreOne{"\xbf\xf0\0\0\0\0\0\0", 8};

class SortedSetTest : public testing::Test {
 protected:
  SortedSet open() { return SortedSet::open(store_, kKey).value(); }

  // Replaces the set by the members "0", "1" and so on, with those scores.
  void fill(int members) {
    SortedSet set = SortedSet::replace(store_, kKey).value();
    for (int i = 0; i < members; ++i) ASSERT_TRUE(set.add(std::to_string(i), i).ok());
    ASSERT_TRUE(set.save().ok());
  }
  void add(std::string_view name, double score) {
    SortedSet set = open();
    ASSERT_TRUE(set.add(name, score).ok() && set.save().ok());
  }
  void pop(int members) {
    SortedSet set = open();
    ASSERT_TRUE(set.remove({RankRange{0, members - 1}}).ok() && set.save().ok());
  }
  std::string item_key_of(const std::string& name) {
    std::string score;
    EXPECT_TRUE(open().collection().get_member(name, &score).value());
    return score + name;
  }
  bool is_scanned(std::string_view item_key) {
    return LiveSpans::decode(open().collection().metadata()).value().covers(item_key);
  }

  SimEnv env_{1};
  std::unique_ptr<Engine> engine_ =
      Engine::open("/db", {.memory_budget = std::size_t{512} << 20, .env = &env_}).value();
  CollectionIds ids_{1};
  TransactionState transaction_{*engine_, TransactionOptions{}};
  Store store_{transaction_, ids_};
};

TEST_F(SortedSetTest, StoresTheDocumentedRecords) {
  add("a", 1);
  const std::string key = std::string(kScoreOne) + "a";
  EXPECT_EQ(item_key_of("a"), key);
  EXPECT_TRUE(open().collection().get_item(key, nullptr).value());
}

TEST_F(SortedSetTest, ScansSkipPoppedItemsAroundLaterAdds) {
  fill(300);
  const std::string below = item_key_of("10");
  const std::string above = item_key_of("150");
  pop(200);
  for (int round = 0; round < 3; ++round) {
    add("first", -1);
    for (int i = 0; i < 20; ++i) add("retry" + std::to_string(i), 50 + i / 100.0);
    EXPECT_FALSE(is_scanned(below));
    EXPECT_FALSE(is_scanned(above));
    EXPECT_TRUE(open().verify().ok());
    pop(21);
  }
  EXPECT_EQ(open().rank("200", 200).value(), 0U);
}

TEST_F(SortedSetTest, VerifyFindsEachKindOfDisagreement) {
  const std::string one(kScoreOne);
  const std::function<bool(Collection&)> damages[] = {
      [&](Collection& set) { return set.erase_item(one + "1").ok(); },
      [&](Collection& set) { return set.erase_member("1").ok(); },
      [&](Collection& set) { return set.put_item(one + "extra", "").ok(); },
      [&](Collection& set) { return set.put_item(one + "1", "value").ok(); },
      [&](Collection& set) { return set.put_item("short", "").ok(); },
      [&](Collection& set) { return set.put_member("extra", one).ok(); },
      [&](Collection& set) { return set.put_member("2", one).ok(); },
      [&](Collection& set) { return set.put_member("2", "short").ok(); },
      [&](Collection& set) {
        set.set_metadata({"\0\0\1a\0", 5});
        return true;
      },
  };
  for (const int members : {5, 100}) {
    for (const auto& damage : damages) {
      fill(members);
      ASSERT_TRUE(open().verify().ok());
      Collection collection = open().collection();
      ASSERT_TRUE(damage(collection) && collection.save().ok());
      EXPECT_TRUE(open().verify().is(StatusCode::kCorruption)) << &damage - damages;
    }
  }
}

TEST_F(SortedSetTest, RanksStayExactWhileTheIndexGrowsAndShrinks) {
  constexpr int kMembers = 100'000;  // for three levels of nodes
  fill(1000);
  SortedSet set = open();
  ASSERT_TRUE(set.extend_ranks().ok());
  for (int i = 1000; i < kMembers; ++i) ASSERT_TRUE(set.add(std::to_string(i), i).ok());
  while (set.can_extend_ranks()) ASSERT_TRUE(set.extend_ranks().ok());
  ASSERT_EQ(set.remove({RankRange{100, 60'099}}).value(), 60'000U);
  ASSERT_TRUE(set.save().ok());
  add("back", 30'000);
  EXPECT_TRUE(open().verify().ok());
  store_.allowance() = Allowance(500);
  EXPECT_EQ(open().rank("back", 30'000).value(), 100U);
  EXPECT_EQ(open().rank("80000", 80'000).value(), 20'001U);
}

TEST_F(SortedSetTest, ANewScoreWritesOnlyTheNodesWhoseCountsChange) {
  fill(10'000);
  SortedSet set = open();
  while (set.can_extend_ranks()) ASSERT_TRUE(set.extend_ranks().ok());
  ASSERT_TRUE(set.save().ok());
  // A member, two items and the head; then its own node; then the root and another node.
  for (const auto& [score, writes] : {std::pair(101.5, 4U), {200.5, 5U}, {9000.5, 7U}}) {
    const std::size_t before = transaction_.writes().size();
    add("100", score);
    EXPECT_EQ(transaction_.writes().size() - before, writes) << score;
  }
  for (int i = 0; i < 10'000; ++i) add(std::to_string(i), i * 7919 % 100 + 5000);
  EXPECT_TRUE(open().verify().ok());
}

TEST_F(SortedSetTest, ASmallSetLeavesItsTombstonesBehind) {
  ErasureCounts counts;
  store_.set_erasure_counts(&counts);
  fill(100);
  std::set<uint64_t> ids;
  for (int i = 0; i < 1000; ++i) {
    add(std::to_string(i % 100), i * 7919 % 1001 + 0.5);
    ids.insert(open().collection().id());
  }
  EXPECT_EQ(ids.size(), 3U);
  EXPECT_TRUE(open().verify().ok());
  const std::string old = collection_prefix(kItemPrefix, *ids.begin());
  EXPECT_TRUE(store_.range(old, old + '\xff').to_vector().empty());
}

TEST_F(SortedSetTest, VerifyFindsADamagedRankIndex) {
  using std::string_view_literals::operator""sv;
  const std::pair<std::string_view, std::string_view> damages[] = {
      {"\xff\xff\0"sv, ""},
      {"\xff\xff\0"sv, "\0\1\0"sv},                // too few items
      {"\xff\xff\0"sv, "\0\xd8\4\7"sv},            // a missing child
      {"\xff\xff\0"sv, "\0\1\0\1\xc0\xd7\4\0"sv},  // the right sum of wrong counts
      {"\xff\xff\7"sv, "\0\1\0"sv},                // no parent
  };
  for (const auto& [key, value] : damages) {
    fill(600);
    SortedSet set = open();
    while (set.can_extend_ranks()) ASSERT_TRUE(set.extend_ranks().ok());
    ASSERT_TRUE(set.save().ok() && open().verify().ok());
    ASSERT_TRUE(set.collection().put_item(key, value).ok());
    EXPECT_TRUE(open().verify().is(StatusCode::kCorruption));
  }
}

TEST_F(SortedSetTest, RefusesMalformedBounds) {
  using std::string_view_literals::operator""sv;
  for (const auto bytes : {"\0"sv, "\0\0\5a"sv, "\0\0\1b\1a"sv, "\0\0\1a\1c\0\1b\0"sv}) {
    EXPECT_TRUE(LiveSpans::decode(bytes).status().is(StatusCode::kCorruption));
  }
}

}  // namespace
}  // namespace ashlar::redis::sorted_set_test
