// The warnings about transactions that lose writes, or do not cover them.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"

namespace ashlar::transaction_warnings_test {
namespace {

using namespace std::chrono_literals;

class TransactionWarnings : public testing::Test {
 protected:
  void SetUp() override {
    open([this](LogLevel level, std::string_view message) {
      if (level == LogLevel::kWarning) warnings_.emplace_back(message);
    });
  }
  void open(const Logger& logger) {
    db_.reset();
    db_ =
        Database::open(
            "/db", {.memory_budget = Options::kMinimumMemoryBudget, .logger = logger, .env = &env_})
            .value();
  }
  void begin_and_write() {
    ASSERT_OK(db_->begin_transaction());
    ASSERT_OK(db_->set("k", "v"));
  }
  void expect_one_warning(std::string_view words) {
    ASSERT_EQ(warnings_.size(), 1U);
    EXPECT_NE(warnings_.front().find(words), std::string::npos) << warnings_.front();
  }

  SimEnv env_{1};
  std::vector<std::string> warnings_;
  std::unique_ptr<Database> db_;
};

TEST_F(TransactionWarnings, ABodyWritesThroughTheDatabase) {
  for (int i = 0; i < 2; ++i) {
    ASSERT_OK(db_->transact([&](Transaction&) { return db_->increment("n"); }));
  }
  expect_one_warning("committed unused");
  EXPECT_EQ(db_->get("n").value(), "2");
}

TEST_F(TransactionWarnings, WritesJoinAnOldTransaction) {
  begin_and_write();
  env_.advance(11s);
  ASSERT_OK(db_->del("a"));
  ASSERT_OK(db_->del("b"));
  ASSERT_OK(db_->commit());
  expect_one_warning("open for over 10 s");
}

TEST_F(TransactionWarnings, ClosingDiscardsWrites) {
  begin_and_write();
  ASSERT_OK(Database::close(std::move(db_)));
  expect_one_warning("database was closed");
}

TEST_F(TransactionWarnings, AThreadEndsWithWrites) {
  std::thread([&] { begin_and_write(); }).join();
  ASSERT_OK(db_->begin_transaction());
  db_.reset();
  expect_one_warning("a thread ended");
}

TEST_F(TransactionWarnings, WithoutALoggerTheEndOfTheThreadPrintsTheWarning) {
  open({});
  testing::internal::CaptureStderr();
  std::thread([&] { begin_and_write(); }).join();
  EXPECT_TRUE(
      testing::internal::GetCapturedStderr().starts_with("ashlar: warning: a thread ended"));
  testing::internal::CaptureStderr();
  std::thread([&] {
    begin_and_write();
    ASSERT_OK(db_->rollback());
  }).join();
  db_.reset();
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
}

TEST_F(TransactionWarnings, TheFirstConflictWithTheBodysOwnWrite) {
  int attempts = 0;
  ASSERT_OK(db_->transact([&](Transaction& tx) {
    EXPECT_OK(tx.set("order", tx.get("credit").value_or("0")));
    if (++attempts > 1) return Status();
    return db_->transact([](Transaction& inner) { return inner.increment("credit", -5).status(); });
  }));
  expect_one_warning("its own body");
}

TEST_F(TransactionWarnings, AnErrorOfARangeThatNobodyReadsIsLogged) {
  EXPECT_FALSE(db_->find("user:", "age <").status().ok());
  EXPECT_EQ(warnings_, std::vector<std::string>{});
  for (int i = 0; i < 2; ++i) {
    for (const Entry& entry : db_->find("user:", "age >")) ADD_FAILURE() << entry.key;
  }
  expect_one_warning("age >");
}

TEST_F(TransactionWarnings, CorrectUseGivesNone) {
  ASSERT_OK(db_->transact([&](Transaction& tx) {
    EXPECT_OK(db_->increment("attempts"));
    return tx.exists("k");
  }));
  Transaction unused = db_->begin();
  std::thread([&] { ASSERT_OK(db_->set("other", "thread")); }).join();
  ASSERT_OK(unused.commit());
  ASSERT_OK(db_->delete_where("none:", "{}"));
  ASSERT_OK(db_->begin_transaction({.age_limit = 1h}));
  env_.advance(11s);
  ASSERT_OK(db_->set("k", "v"));
  ASSERT_OK(db_->rollback());
  db_.reset();
  EXPECT_EQ(warnings_, std::vector<std::string>{});
}

}  // namespace
}  // namespace ashlar::transaction_warnings_test
