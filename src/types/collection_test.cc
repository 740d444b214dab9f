#include "types/collection.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>

#include "base/key_prefix.h"
#include "env/sim/sim_env.h"
#include "txn/transaction_state.h"
#include "types/sweep.h"

namespace ashlar::redis::collection_test {
namespace {

using Pairs = std::map<std::string, std::string>;

constexpr Key kKey{0, "k"};

class CollectionTest : public testing::Test {
 protected:
  CollectionTest() {
    engine_ = Engine::open("/db", {.memory_budget = std::size_t{64} << 20, .env = &env_}).value();
    begin();
  }

  void begin() {
    transaction_ = std::make_unique<TransactionState>(*engine_, TransactionOptions{});
    store_ = std::make_unique<Store>(*transaction_, ids_);
  }
  void commit() {
    const Status status = transaction_->commit();
    ASSERT_TRUE(status.ok()) << status.to_string();
    begin();
  }
  Collection open(Key key = kKey) { return Collection::open(*store_, key, KeyType::kHash).value(); }
  void fill(int members, uint64_t expires_at_ms = 0) {
    Collection hash = open();
    for (int i = 0; i < members; ++i) ASSERT_TRUE(hash.put_member(std::to_string(i), "value").ok());
    hash.set_expires_at_ms(expires_at_ms);
    ASSERT_TRUE(hash.save().ok());
    commit();
  }
  static Pairs all(const EntryRange& range) {
    Pairs pairs;
    for (const auto& [key, value] : range) pairs.emplace(key, value);
    EXPECT_TRUE(range.status().ok());
    return pairs;
  }
  std::size_t record_count() {
    return all(store_->range(std::string(kMemberPrefix), std::string(kDatabasePrefix))).size();
  }
  void sweep() {
    const OwnerSurvey survey = survey_owners(*store_, 0, SIZE_MAX).value();
    for (const uint64_t id : survey.orphans) EXPECT_TRUE(remove_orphan(*store_, id).value());
    commit();
  }

  SimEnv env_{1};
  std::unique_ptr<Engine> engine_;
  CollectionIds ids_{1};
  std::unique_ptr<TransactionState> transaction_;
  std::unique_ptr<Store> store_;
};

TEST_F(CollectionTest, EncodesTheDocumentedHead) {
  Collection hash = open();
  ASSERT_TRUE(hash.put_member("f", "v").ok() && hash.save().ok());
  Object object;
  ASSERT_TRUE(store_->load(kKey, &object).ok());
  EXPECT_EQ(object.value, std::string("\x01\x01\x00\x00\x04\x01\x66\x01\x76", 9));
}

TEST_F(CollectionTest, BehavesLikeTwoMapsWhetherInlineOrNot) {
  std::mt19937 random(1);
  Pairs members{{"kept", ""}};
  Pairs items;
  for (int step = 0; step < 2000; ++step) {
    Collection hash = open();
    ASSERT_TRUE(hash.put_member("kept", "").ok());
    const std::string key = std::to_string(random() % (5 + step / 10));
    const std::string name = step > 1000 && step % 7 == 0 ? std::string(2000, 'n') + key : key;
    const std::string value = std::to_string(step);
    if (random() % 3 == 0) {
      ASSERT_EQ(hash.erase_member(name).value(), members.erase(name) == 1);
      ASSERT_TRUE(hash.erase_item(key).ok());
      items.erase(key);
    } else {
      ASSERT_EQ(hash.put_member(name, value).value(), members.insert_or_assign(name, value).second);
      ASSERT_TRUE(hash.put_item(key, value).ok());
      items[key] = value;
    }
    ASSERT_EQ(hash.size(), members.size());
    ASSERT_TRUE(hash.save().ok());
    if (step % 25 != 0) continue;
    ASSERT_EQ(all(hash.members()), members);
    ASSERT_EQ(all(hash.items("1", "3", true)),
              Pairs(items.lower_bound("1"), items.lower_bound("3")));
    commit();
  }
  EXPECT_FALSE(open().is_inline());
}

TEST_F(CollectionTest, ScansAndDrawsReachEveryMember) {
  fill(300);
  Collection hash = open();
  std::multiset<std::string> seen;
  const auto note = [&](std::string_view name, std::string_view) {
    seen.emplace(name);
    return Status();
  };
  uint64_t cursor = 0;
  do {
    cursor = hash.scan_members(cursor, 7, note).value();
  } while (cursor != 0);
  EXPECT_EQ(seen.size(), 300U);
  seen.clear();
  std::mt19937_64 random(1);
  for (int draw = 0; draw < 9000; ++draw) ASSERT_TRUE(hash.random_member(random(), note).ok());
  for (int i = 0; i < 300; ++i) EXPECT_NEAR(seen.count(std::to_string(i)), 45, 44) << i;
}

TEST_F(CollectionTest, SweepingRemovesOnlyWhatHasNoHead) {
  fill(3000);
  ASSERT_TRUE(open().copy_to({1, "copy"}).ok() && open().move_to({0, ""}).ok());
  sweep();
  EXPECT_EQ(record_count(), 6002U);
  ASSERT_TRUE(store_->put_string({0, ""}, "plain").ok());
  sweep();
  EXPECT_EQ(record_count(), 3001U);
  EXPECT_EQ(all(open({1, "copy"}).members()).size(), 3000U);
}

TEST_F(CollectionTest, AnOlderTransactionCannotReviveASweptCollection) {  // [SWEEP-1]
  fill(100, store_->now_ms() + 1000);
  TransactionState older(*engine_, {});
  Store older_store(older, ids_);
  Collection hash = Collection::open(older_store, kKey, KeyType::kHash).value();
  hash.set_expires_at_ms(0);
  ASSERT_TRUE(hash.save().ok());
  env_.sleep(std::chrono::seconds(2));
  begin();
  sweep();
  EXPECT_EQ(record_count(), 0U);
  EXPECT_EQ(older.commit().code(), StatusCode::kConflict);
}

}  // namespace
}  // namespace ashlar::redis::collection_test
