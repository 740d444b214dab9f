// [TXN-5] A transaction conflicts if it would bring back a key that has expired since it was read.
// [TXN-6] It also does if it has read such a key by name, or in a partial scan.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "api/database_internals.h"
#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"

namespace ashlar::expiry_conflicts_test {
namespace {

constexpr std::chrono::milliseconds kLifetime{100};
constexpr std::string_view kLease = "doc:lease";

class ExpiryConflicts : public testing::Test {
 protected:
  void SetUp() override {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env_;
    database_ = Database::open("/db", options).value();
    ASSERT_OK(database_->create_index("by_n", {.prefix = "doc:", .fields = {"n"}}));
    for (int number = 100; number < 300; ++number) {
      ASSERT_OK(database_->set("doc:" + std::to_string(number), R"({"n":0})",
                               {.durability = {}, .ttl = std::chrono::hours(1)}));
    }
    grant_lease();
  }

  void grant_lease(std::size_t padding_bytes = 0) {
    ASSERT_OK(database_->set(kLease, R"({"n":7,"m":1})" + std::string(padding_bytes, ' '),
                             {.durability = {}, .ttl = kLifetime}));
  }
  StatusCode write_and_commit_after(Transaction& tx, std::chrono::milliseconds time) {
    EXPECT_TRUE(tx.set("work", "done").ok());
    env_.advance(time);
    return tx.commit().code();
  }

  SimEnv env_{1};
  std::unique_ptr<Database> database_;
};

TEST_F(ExpiryConflicts, ReadsByNameAndPartialScansConflictFromTheDeadlineOn) {
  const std::map<std::string, std::function<bool(Transaction&)>> reads = {
      {"get", [](auto& tx) { return tx.get(kLease).ok(); }},
      {"exists", [](auto& tx) { return tx.exists(kLease).value(); }},
      {"ttl", [](auto& tx) { return tx.ttl(kLease).ok(); }},
      {"get_many", [](auto& tx) { return tx.get_many({"x", kLease}).value()[1].has_value(); }},
      {"limit", [](auto& tx) { return tx.keys("doc:", false, 500).to_vector().size() == 201; }},
      {"stopped", [](auto& tx) { return (*tx.range("", "e", true).begin()).key == kLease; }},
      {"index",
       [](auto& tx) { return tx.count_where("doc:", "n = 7", {.limit = 5}).value() == 1; }},
      {"skipped", [](auto& tx) {
         return tx.count_where("doc:", "m = 1", {.limit = 1, .skip = 1}).value() == 0;
       }}};
  for (const auto& [name, sees_lease] : reads) {
    SCOPED_TRACE(name);
    grant_lease();
    Transaction early = database_->begin();
    Transaction late = database_->begin();
    ASSERT_TRUE(sees_lease(early) && sees_lease(late));
    constexpr std::chrono::milliseconds kTick{1};
    EXPECT_EQ(write_and_commit_after(early, kLifetime - kTick), StatusCode::kOk);
    EXPECT_EQ(write_and_commit_after(late, kTick), StatusCode::kConflict);
  }
}

TEST_F(ExpiryConflicts, ReadsForAnIndexAreNoReadsByName) {
  Transaction tx = database_->begin();
  ASSERT_OK(tx.del(kLease));
  EXPECT_EQ(write_and_commit_after(tx, kLifetime), StatusCode::kOk);
}

TEST_F(ExpiryConflicts, AfterAWholeScanOnlyARenewalConflicts) {
  const std::map<std::string, std::function<bool(Transaction&)>> reads = {
      {"range", [](auto& tx) { return tx.range("doc:", "e").to_vector().size() == 201; }},
      {"reverse", [](auto& tx) { return tx.range("", "e", true).to_vector().size() == 201; }},
      {"keys", [](auto& tx) { return tx.keys("doc:").to_vector().size() == 201; }},
      {"index", [](auto& tx) { return tx.count_where("doc:", "n = 7").value() == 1; }},
      {"scan", [](auto& tx) { return tx.count_where("doc:", "m = 1").value() == 1; }}};
  for (const auto& [name, sees_lease] : reads) {
    for (const std::size_t padding_bytes : {0, 1, 5000}) {
      SCOPED_TRACE(name + " " + std::to_string(padding_bytes));
      grant_lease(padding_bytes);
      ASSERT_OK(padding_bytes > 0 ? database_->compact() : Status());
      Transaction reader = database_->begin();
      Transaction renewer = database_->begin();
      ASSERT_TRUE(sees_lease(reader) && sees_lease(renewer));
      ASSERT_OK(renewer.set(kLease, "{}"));
      EXPECT_EQ(write_and_commit_after(renewer, kLifetime), StatusCode::kConflict);
      EXPECT_EQ(write_and_commit_after(reader, kLifetime), StatusCode::kOk);
    }
  }
}

TEST_F(ExpiryConflicts, ARenewalAfterARangeConflictsFromTheDeadlineOn) {
  for (const auto time : {kLifetime - std::chrono::milliseconds(1), kLifetime}) {
    ASSERT_OK(database_->set("plain", "old", {.durability = {}, .ttl = kLifetime}));
    Transaction tx = database_->begin();
    EXPECT_EQ(tx.count("p").value(), 1U);
    ASSERT_OK(tx.set("plain", "new"));
    EXPECT_EQ(write_and_commit_after(tx, time),
              time < kLifetime ? StatusCode::kOk : StatusCode::kConflict);
  }
}

TEST_F(ExpiryConflicts, WritesThatRenewNothingCommit) {
  for (const char* key : {"blind", "counter", "deleted"})
    ASSERT_OK(database_->set(key, "1", {.durability = {}, .ttl = kLifetime}));
  Transaction tx = database_->begin();
  EXPECT_EQ(tx.count_range("c", "e").value(), 203U);
  ASSERT_OK(tx.set("blind", "new"));
  ASSERT_OK(tx.set("counter", "2", kLifetime));
  ASSERT_OK(tx.set("deleted", "2"));
  ASSERT_OK(tx.del("deleted"));
  EXPECT_EQ(tx.update_where("doc:", "n = 7", R"({"n":8})").value(), 1U);
  EXPECT_EQ(write_and_commit_after(tx, kLifetime), StatusCode::kOk);
  EXPECT_EQ(database_->count_range("c", "e").value(), 200U);
}

TEST_F(ExpiryConflicts, ARenewalDoesNotBringALeaseBack) {
  for (const Isolation isolation : {Isolation::kSerializable, Isolation::kSnapshot}) {
    grant_lease();
    Transaction tx = database_->begin({.isolation = isolation});
    ASSERT_OK(tx.persist(kLease));
    env_.advance(kLifetime);
    ASSERT_OK(database_->compact());
    EXPECT_EQ(tx.commit().code(), StatusCode::kConflict);
    EXPECT_FALSE(database_->exists(kLease).value());
  }
}

TEST_F(ExpiryConflicts, TransactRunsAgainWithoutTheKey) {
  const Status renewed = database_->transact([&](Transaction& tx) {
    env_.advance(kLifetime);
    return tx.persist(kLease);
  });
  EXPECT_EQ(renewed.code(), StatusCode::kNotFound);
}

// [TXN-7] The first attempt that asks for the write turn.
constexpr int kConflictsWithTurn = 5;

TEST_F(ExpiryConflicts, TransactCommitsAmongKeysThatExpireDuringEachAttempt) {
  for (int number = 1000; number < 3000; ++number) {
    ASSERT_OK(database_->set("due:" + std::to_string(number), "{}",
                             {.durability = {}, .ttl = std::chrono::seconds(number - 999)}));
  }
  const std::map<std::string, std::function<Status(Transaction&)>> bodies = {
      {"list", [](auto& tx) { return tx.set("n", tx.keys("due:", false, 10).to_vector().at(9)); }},
      {"read", [](auto& tx) { return tx.set("n", tx.get(tx.find_one("due:", "")->key).value()); }},
      {"update", [](auto& tx) { return tx.update_one("due:", "{}", R"({"n":1})").status(); }},
      {"delete", [](auto& tx) { return tx.delete_where("due:", "{}", {.limit = 10}).status(); }}};
  for (const auto& [name, body] : bodies) {
    SCOPED_TRACE(name);
    int attempts = 0;
    EXPECT_OK(database_->transact([&](Transaction& tx) {
      ++attempts;
      Status status = body(tx);
      env_.advance(std::chrono::seconds(20));
      return status;
    }));
    EXPECT_EQ(attempts, kConflictsWithTurn + 1);
  }
}

// The lease's holder takes the ticket, and so does a rival who has seen neither lease nor ticket.
TEST_F(ExpiryConflicts, AnAttemptWithTheTurnDoesNotPrecedeAWriterThatSawTheExpiry) {
  for (const bool by_name : {true, false}) {
    grant_lease();
    Transaction holder = DatabaseInternals::begin(*database_, {}, {kConflictsWithTurn});
    ASSERT_TRUE(by_name ? holder.get(kLease).ok() : holder.find_one("doc:", "n = 7").ok());
    ASSERT_OK(holder.set("ticket", "holder"));
    env_.advance(kLifetime);  // which also ends the turn
    Transaction rival = database_->begin();
    ASSERT_FALSE(rival.exists(kLease).value() || rival.exists("ticket").value());
    ASSERT_OK(rival.set("other ticket", "rival"));
    ASSERT_OK(rival.commit());
    EXPECT_CODE(holder.commit(), kConflict);
  }
}

TEST_F(ExpiryConflicts, AWriterThatSawTheExpiryFollowsAnAttemptWithTheTurn) {
  Transaction holder = DatabaseInternals::begin(*database_, {}, {kConflictsWithTurn});
  ASSERT_OK(holder.get(kLease));
  ASSERT_OK(holder.set("ticket", "holder"));
  env_.advance(kLifetime);
  Transaction rival = database_->begin();
  ASSERT_FALSE(rival.exists(kLease).value() || rival.exists("ticket").value());
  ASSERT_OK(rival.set("other ticket", "rival"));
  ASSERT_OK(holder.commit());
  EXPECT_CODE(rival.commit(), kConflict);
}

TEST_F(ExpiryConflicts, AnAttemptWithTheTurnDoesNotBringALeaseBack) {
  Transaction tx = DatabaseInternals::begin(*database_, {}, {kConflictsWithTurn});
  ASSERT_OK(tx.persist(kLease));
  env_.advance(kLifetime);
  EXPECT_CODE(tx.commit(), kConflict);
}

TEST_F(ExpiryConflicts, KeysThatWereNotReadFromTheSnapshotMayExpire) {
  ASSERT_OK(database_->set("blind", "old", {.durability = {}, .ttl = kLifetime}));
  Transaction tx = database_->begin();
  ASSERT_OK(tx.set("blind", "new", kLifetime));
  EXPECT_EQ(tx.range("", "doc:2").to_vector().size(), 101U);
  EXPECT_EQ(write_and_commit_after(tx, kLifetime), StatusCode::kOk);
}

TEST_F(ExpiryConflicts, ReadsThatAreNeverValidatedMayExpire) {
  Transaction reader = database_->begin();
  Transaction snapshot = database_->begin({.isolation = Isolation::kSnapshot});
  ASSERT_TRUE(reader.get(kLease).ok() && snapshot.get(kLease).ok());
  EXPECT_EQ(write_and_commit_after(snapshot, kLifetime), StatusCode::kOk);
  ASSERT_OK(reader.commit());
}

}  // namespace
}  // namespace ashlar::expiry_conflicts_test
