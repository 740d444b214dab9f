// [TXN-9] Which updates a commit makes again, and what a power loss leaves of them.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "api/database_internals.h"
#include "ashlar/immediate.h"
#include "ashlar/retry.h"
#include "base/try.h"
#include "support/simulated_database.h"

namespace ashlar::rebase_test {
namespace {

using Body = std::function<Status(Transaction&)>;

Status like(Transaction& transaction) {
  return transaction.update("post:1", Update().increment("likes"));
}

class Rebase : public SimulatedDatabaseTest {
 protected:
  void SetUp() override {
    SimulatedDatabaseTest::SetUp();
    ASSERT_OK(db_->create_index("likes", {.prefix = "post:", .fields = {{"likes"}}}));
  }

  // Sets the likes to 0, and to 10 between the body and its commit.
  Status commit_beside(const Body& body, Isolation isolation) {
    EXPECT_OK(db_->set("post:1", R"({"likes":0})"));
    Transaction transaction = Retry(*db_, {.isolation = isolation}).begin();
    EXPECT_OK(body(transaction));
    EXPECT_OK(db_->set("post:1", R"({"likes":10})"));
    return transaction.commit();
  }

  void expect_conflicts(const Body& body) {
    for (const Isolation isolation : {Isolation::kSerializable, Isolation::kSnapshot}) {
      EXPECT_CODE(commit_beside(body, isolation), kConflict);
      EXPECT_EQ(*db_->get("post:1"), R"({"likes":10})");
    }
  }
  void expect_conflicts_around(const Body& read) {
    for (const bool reads_first : {true, false}) {
      expect_conflicts([&](Transaction& tx) -> Status {
        ASHLAR_TRY(reads_first ? read(tx) : like(tx));
        return reads_first ? like(tx) : read(tx);
      });
    }
  }
};

TEST_F(Rebase, AnUpdateThatWasRefusedAtFirstIsStillMadeAgain) {
  ASSERT_OK(db_->set("post:1", R"({"likes":0,"text":")" + std::string(40'000, 'x') + "\"}"));
  Transaction transaction = Retry(*db_).begin();
  EXPECT_FALSE(run_immediately([&] { EXPECT_CODE(like(transaction), kBusy); }));
  ASSERT_OK(like(transaction));
  ASSERT_OK(db_->set("post:1", R"({"likes":10})"));
  ASSERT_OK(transaction.commit());
  EXPECT_EQ(*db_->get("post:1"), R"({"likes":11})");
}

TEST_F(Rebase, AnUpdateOfAnUnreadDocumentIsMadeAgain) {
  ASSERT_OK(commit_beside(like, Isolation::kSerializable));
  EXPECT_EQ(documents_in(db_->find("post:", "likes = 11")), Texts{R"({"likes":11})"});
  expect_verified();
  EXPECT_CODE(commit_beside(like, Isolation::kSnapshot), kConflict);
}

TEST_F(Rebase, NotIfTheDocumentIsRead) {
  expect_conflicts_around([](Transaction& tx) { return tx.get("post:1").status(); });
  expect_conflicts_around([](Transaction& tx) { return tx.get_many({"a", "post:1"}).status(); });
  expect_conflicts_around([](Transaction& tx) { return tx.ttl("post:1").status(); });
}

TEST_F(Rebase, NotIfTheDocumentIsScanned) {
  expect_conflicts_around([](Transaction& tx) { return tx.count("post:").status(); });
  expect_conflicts_around(
      [](Transaction& tx) { return tx.find_one("post:", "likes < 5").status(); });
}

// The other commit touches no entry that the count has read, but the update's new entry would.
TEST_F(Rebase, NotIfItsNewIndexEntryWouldChangeACount) {
  expect_conflicts_around([](Transaction& tx) {
    return tx.count_where("post:", "likes = 11", {.plan = "index likes"}).status();
  });
  const auto count_others = [](Transaction& tx) -> Status {
    ASHLAR_TRY(tx.count_where("post:", "likes = 12", {.plan = "index likes"}).status());
    return like(tx);
  };
  EXPECT_OK(commit_beside(count_others, Isolation::kSerializable));
}

TEST_F(Rebase, NotIfItWasRolledBack) {
  const auto body = [](Transaction& tx) -> Status {
    ASHLAR_TRY(tx.savepoint("before"));
    ASHLAR_TRY(like(tx));
    ASHLAR_TRY(tx.rollback_to("before"));
    return tx.set("other", "1");
  };
  EXPECT_CODE(commit_beside(body, Isolation::kSerializable), kConflict);
  EXPECT_OK(commit_beside(body, Isolation::kSnapshot));
  EXPECT_EQ(*db_->get("post:1"), R"({"likes":10})");
}

TEST_F(Rebase, NotInATransactionThatIsBegunByHand) {
  ASSERT_OK(db_->set("post:1", R"({"likes":0})"));
  std::vector<Transaction> begun;
  begun.push_back(db_->begin());
  begun.push_back(DatabaseInternals::begin(*db_, {}, {0}));
  begun.push_back(DatabaseInternals::begin(*db_, {}, {1}));
  for (Transaction& transaction : begun) ASSERT_OK(like(transaction));
  ASSERT_OK(db_->transact(like));
  for (Transaction& transaction : begun) EXPECT_CODE(transaction.commit(), kConflict);
  EXPECT_EQ(*db_->get("post:1"), R"({"likes":1})");
}

TEST_F(Rebase, APowerLossLeavesWholeCommitsAndAllThatWereAcknowledged) {
  for (const std::size_t padding : {0U, 2U << 10, 100U << 10}) {
    ASSERT_OK(db_->del_range("", ""));
    ASSERT_OK(db_->set("post:1", R"({"likes":0,"text":")" + std::string(padding, 'x') + "\"}",
                       {Durability::kDisk}));
    sim_->record_history(true);
    std::vector<Transaction> likers;
    for (int number = 0; number < 4; ++number) {
      likers.push_back(Retry(*db_, {.durability = Durability::kDisk}).begin());
      ASSERT_OK(like(likers.back()));
      ASSERT_OK(likers.back().set("like:" + std::to_string(number), "1"));
    }
    std::vector<std::size_t> acknowledged_at;
    for (Transaction& liker : likers) {
      ASSERT_OK(liker.commit());
      acknowledged_at.push_back(sim_->operation_count());
    }
    SimRandom random(padding);
    SimCrash crash = sim_->crash_points();
    for (std::size_t at = 0; at <= crash.operation_count(); ++at) {
      SCOPED_TRACE(std::to_string(padding) + " bytes, operation " + std::to_string(at));
      crash.advance_to(at);
      const auto after = sim_->restart(crash.image(crash.random_fates(&random)), at);
      after->record_history(false);
      const auto db =
          Database::open("/db", {.memory_budget = 32 << 20, .env = after.get()}).value();
      const uint64_t likes = *db->count("like:");
      EXPECT_TRUE(likes >= likers.size() || at < acknowledged_at[likes]);
      EXPECT_EQ(*db->count_where("post:", "likes = " + std::to_string(likes)), 1U);
      EXPECT_EQ(db->verify()->problems, Texts{});
    }
    sim_->record_history(false);
  }
}

}  // namespace
}  // namespace ashlar::rebase_test
