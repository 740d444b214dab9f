// What a commit checks and leaves behind: unique indexes, exact expiry times, and ranges that are
// read after their transaction has ended.
#include <map>
#include <set>
#include <string>

#include "support/random.h"
#include "support/simulated_database.h"

namespace ashlar::commit_state_test {
namespace {

class UniqueAtCommit : public SimulatedDatabaseTest {
 protected:
  void SetUp() override {
    SimulatedDatabaseTest::SetUp();
    ASSERT_OK(db_->create_index("by_n", {.fields = {"n"}, .unique = true}));
    ASSERT_OK(db_->set("a", with(1)));
    ASSERT_OK(db_->set("b", with(2)));
  }
  static std::string with(uint64_t n) { return "{\"n\":" + std::to_string(n) + "}"; }
  Texts in_index_order() const {
    return keys_in(db_->find("", "", {.sort = {"n"}, .plan = "index by_n"}));
  }
};

TEST_F(UniqueAtCommit, ABatchExchangesTwoValues) {
  Batch batch;
  batch.set("a", with(2));
  batch.set("b", with(1));
  ASSERT_OK(db_->write(batch));
  kill_and_reopen();
  EXPECT_EQ(in_index_order(), (Texts{"b", "a"}));
  expect_verified();
}

TEST_F(UniqueAtCommit, UpdateWhereAddsOneToAll) {
  for (uint64_t n = 3; n < 200; ++n) ASSERT_OK(db_->set("c" + std::to_string(n), with(n)));
  EXPECT_EQ(db_->update_where("", "{}", R"({"$inc": {"n": 1}})").value(), 199u);
  EXPECT_EQ(keys_in(db_->find("", "n = 2")), Texts{"a"});
  EXPECT_CODE(db_->update_where("", "n > 100", R"({"n": 0})"), kDuplicate);
  EXPECT_EQ(db_->count_where("", "n = 0").value(), 0u);
  expect_verified();
}

TEST_F(UniqueAtCommit, ADuplicateThatStaysFailsTheWholeCommit) {
  Transaction tx = db_->begin();
  ASSERT_OK(tx.set("other", with(9)));
  ASSERT_OK(tx.set("a", with(2)));
  EXPECT_EQ(keys_in(tx.find("", "n = 2", {.plan = "index by_n"})), (Texts{"a", "b"}));
  const Status committed = tx.commit();
  EXPECT_CODE(committed, kDuplicate);
  EXPECT_NE(committed.message().find("of key 'a' are those of key 'b'"), std::string::npos);
  EXPECT_EQ(in_index_order(), (Texts{"a", "b"}));
}

TEST_F(UniqueAtCommit, AnEntryKeepsItsExpiryThroughACollision) {
  ASSERT_OK(db_->set("b", with(2), {.ttl = std::chrono::hours(1)}));
  Transaction tx = db_->begin();
  ASSERT_OK(tx.set("a", with(2)));
  ASSERT_OK(tx.del("a"));
  ASSERT_OK(tx.commit());
  expect_verified();
  sim_->sleep(std::chrono::hours(2));
  EXPECT_OK(db_->set("c", with(2)));
}

TEST_F(UniqueAtCommit, ImmediateChecksLookAtTheEndOfEachCall) {
  Transaction tx = db_->begin({.immediate_uniqueness = true});
  EXPECT_CODE(tx.set("a", with(2)), kDuplicate);
  EXPECT_OK(tx.update_where("", "{}", R"({"$inc": {"n": 1}})"));
  ASSERT_OK(tx.commit());
  EXPECT_EQ(keys_in(db_->find("", "n = 3")), Texts{"b"});
  expect_verified();
}

TEST_F(UniqueAtCommit, AnExchangeConflictsWithAnotherCommitThatTakesTheValue) {
  Transaction tx = db_->begin({.isolation = Isolation::kSnapshot});
  ASSERT_OK(tx.set("c", with(2)));
  ASSERT_OK(tx.del("c"));
  ASSERT_OK(db_->del("b"));
  ASSERT_OK(db_->set("d", with(2)));
  EXPECT_CODE(tx.commit(), kConflict);
  expect_verified();
}

TEST_F(UniqueAtCommit, RandomTransactionsFailExactlyWhenTheyLeaveADuplicate) {
  const uint64_t seed = test_seed();
  SCOPED_TRACE(seed_text(seed));
  Random random(seed);
  std::map<std::string, uint64_t> committed = {{"a", 1}, {"b", 2}};
  for (int round = 0; round < 300; ++round) {
    Transaction tx = db_->begin();
    auto state = committed;
    auto saved = state;
    ASSERT_OK(tx.savepoint("s"));
    for (uint64_t left = random.below(12); left > 0; --left) {
      const std::string key(1, static_cast<char>('a' + random.below(4)));
      const uint64_t n = random.below(4);
      if (random.one_in(10)) {
        ASSERT_OK(tx.savepoint("s"));
        saved = state;
      } else if (random.one_in(10)) {
        ASSERT_OK(tx.rollback_to("s"));
        state = saved;
      } else if (random.one_in(10)) {
        ASSERT_OK(tx.del_range(n == 0 ? "" : key, ""));
        state.erase(state.lower_bound(n == 0 ? "" : key), state.end());
      } else if (random.one_in(4)) {
        ASSERT_OK(tx.del(key));
        state.erase(key);
      } else {
        ASSERT_OK(tx.set(key, with(n)));
        state[key] = n;
      }
      Texts expected;
      for (const auto& [each, value] : state) {
        if (value == n) expected.push_back(each);
      }
      ASSERT_EQ(keys_in(tx.find("", with(n), {.plan = "index by_n"})), expected);
    }
    std::set<uint64_t> values;
    for (const auto& [key, value] : state) values.insert(value);
    const Status status = tx.commit();
    ASSERT_EQ(status.code(),
              values.size() == state.size() ? StatusCode::kOk : StatusCode::kDuplicate);
    if (status.ok()) committed = state;
    if (round % 20 == 0) expect_verified();
  }
}

using ExactExpiry = SimulatedDatabaseTest;

TEST_F(ExactExpiry, IsStoredAsGivenOnEveryWritePath) {
  ASSERT_OK(db_->create_index("plain", {.prefix = "i", .fields = {"n"}}));
  ASSERT_OK(db_->create_index("unique", {.prefix = "u", .fields = {"n"}, .unique = true}));
  constexpr uint64_t kTime = 253'402'300'799'999;  // the end of the year 9999
  for (const char* const key : {"k", "i", "u"}) {
    Batch batch;
    batch.set_until(key, R"({"n":1})", kTime);
    sim_->sleep(std::chrono::milliseconds(7));
    ASSERT_OK(db_->write(batch));
    kill_and_reopen();
    EXPECT_EQ(db_->expires_at_ms(key).value(), kTime);
    EXPECT_EQ(db_->begin().expires_at_ms(key).value(), kTime);
    expect_verified();
    batch.clear();
    batch.set_until(key, R"({"n":1})", 0);
    ASSERT_OK(db_->write(batch));
    EXPECT_CODE(db_->expires_at_ms(key), kNotFound);
  }
  ASSERT_OK(db_->set("k", "1"));
  EXPECT_EQ(db_->expires_at_ms("k").value(), std::nullopt);
}

using RangeAfterItsTransaction = SimulatedDatabaseTest;

TEST_F(RangeAfterItsTransaction, ShowsItsSnapshotOnBothSidesOfTheSystemKeys) {
  const Texts keys = {"a", "b", "\xff\xff", "\xff\xff\xffz"};
  for (const bool reverse : {false, true}) {
    for (const bool commits : {false, true}) {
      for (const std::string& key : keys) ASSERT_OK(db_->set(key, "old"));
      Transaction tx = db_->begin();
      const EntryRange range = tx.range("", "", reverse);
      if (commits) {
        ASSERT_OK(tx.commit());
      } else {
        tx.rollback();
      }
      for (const std::string& key : keys) ASSERT_OK(db_->set(key, "new"));
      ASSERT_OK(db_->compact());
      Texts values;
      for (const auto& [key, value] : range) values.emplace_back(value);
      EXPECT_OK(range.status());
      EXPECT_EQ(values, Texts(keys.size(), "old"));
    }
  }
}

}  // namespace
}  // namespace ashlar::commit_state_test
