// [TXN-8] An update_where or delete_where that scans conflicts only with changes of its matches.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>

#include "api/database_internals.h"
#include "ashlar/database.h"
#include "db/engine.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "txn/transaction_state.h"

namespace ashlar::change_conflicts_test {
namespace {

constexpr std::string_view kDone = R"({"state":"done"})";
constexpr std::string_view kReady = R"({"state":"ready"})";
constexpr std::string_view kIsDone = R"(state = "done")";

// Jobs 1000 to 1009 are done, and 290 others are ready.
class ChangeConflicts : public testing::Test {
 protected:
  void SetUp() override {
    Options options;
    options.memory_budget = Options::kMinimumMemoryBudget;
    options.env = &env_;
    database_ = Database::open("/db", options).value();
    reset_jobs();
  }

  void reset_jobs() {
    ASSERT_OK(database_->del_range("job:", "job;"));
    for (int number = 1000; number < 1300; ++number)
      ASSERT_OK(database_->set("job:" + std::to_string(number), number < 1010 ? kDone : kReady));
  }

  // Each attempt takes that long, and meets a new job. It reports its progress once.
  QueryOptions beside_new_jobs(std::string_view job, std::chrono::milliseconds time) {
    attempts_ = 0;
    return {.progress = [this, job, time](uint64_t /*rows*/) {
      env_.advance(time);
      return database_->set("job:new" + std::to_string(++attempts_), job).ok();
    }};
  }

  StatusCode commit_deletion_after(const std::function<Status()>& write,
                                   const QueryOptions& options = {}) {
    reset_jobs();
    Transaction tx = database_->begin();
    EXPECT_GT(tx.delete_where("job:", kIsDone, options).value(), 0U);
    EXPECT_OK(write());
    return tx.commit().code();
  }

  SimEnv env_{1};
  std::unique_ptr<Database> database_;
  int attempts_ = 0;
};

TEST_F(ChangeConflicts, ALongChangeCommitsBesideWritesThatDoNotMatch) {
  const std::chrono::seconds time(1);
  EXPECT_EQ(
      database_->update_where("job:", kIsDone, R"({"n":1})", beside_new_jobs(kReady, time)).value(),
      10U);
  EXPECT_EQ(attempts_, 1);
  EXPECT_EQ(database_->delete_where("job:", kIsDone, beside_new_jobs(kReady, time)).value(), 10U);
  EXPECT_EQ(attempts_, 1);
}

TEST_F(ChangeConflicts, AChangeThatNoTurnCoversEndsSoonAndNamesBatches) {
  const auto deleted =
      database_->delete_where("job:", kIsDone, beside_new_jobs(kDone, std::chrono::seconds(1)));
  EXPECT_CODE(deleted.status(), kConflict);
  EXPECT_NE(deleted.status().message().find("in_batches"), std::string::npos);
  EXPECT_EQ(attempts_, 5);
  EXPECT_EQ(database_->count_where("job:", kIsDone).value(), 15U);
}

TEST_F(ChangeConflicts, AShortChangeHasAllItsAttempts) {
  const auto deleted = database_->delete_where(
      "job:", kIsDone, beside_new_jobs(kDone, std::chrono::milliseconds(400)));
  EXPECT_CODE(deleted.status(), kConflict);
  EXPECT_EQ(attempts_, 101);
}

TEST_F(ChangeConflicts, TheFirstTurnIsLongEnoughForTheChange) {
  WriteTurn& turn = DatabaseInternals::engine(*database_).write_turn();
  const auto write_unless_held_back = [&](uint64_t /*rows*/) {
    env_.advance(std::chrono::milliseconds(200));
    ++attempts_;
    return turn.wait_ns(/*writer=*/1) != 0 || database_->set("job:new", kDone).ok();
  };
  EXPECT_EQ(database_->delete_where("job:", kIsDone, {.progress = write_unless_held_back}).value(),
            11U);
  EXPECT_EQ(attempts_, 6);
}

TEST_F(ChangeConflicts, AWriteConflictsIfItsKeyMatchesBeforeOrAfter) {
  Database& db = *database_;
  const std::map<std::string, std::function<Status()>> conflicting = {
      {"new match", [&] { return db.set("job:2000", kDone); }},
      {"begins to match", [&] { return db.set("job:1200", kDone); }},
      {"stops matching", [&] { return db.set("job:1005", kReady); }},
      {"match deleted", [&] { return db.del("job:1005"); }},
      {"range deleted", [&] { return db.del_range("job:1004", "job:1006"); }},
      {"large match", [&] { return db.set("job:2", std::string(kDone).append(2 << 20, ' ')); }}};
  const std::map<std::string, std::function<Status()>> harmless = {
      {"new", [&] { return db.set("job:2000", kReady); }},
      {"changed", [&] { return db.set("job:1200", "{}"); }},
      {"deleted", [&] { return db.del("job:1200"); }},
      {"no document", [&] { return db.set("job:1200", "done"); }}};
  for (const bool flushes : {false, true}) {
    const auto commit_after = [&](const std::function<Status()>& write) {
      return commit_deletion_after([&] {
        EXPECT_OK(db.set("job:0", kReady));
        EXPECT_OK(write());
        return flushes ? db.compact() : Status();
      });
    };
    for (const auto& [name, write] : conflicting)
      EXPECT_EQ(commit_after(write), StatusCode::kConflict) << name;
    for (const auto& [name, write] : harmless)
      EXPECT_EQ(commit_after(write), StatusCode::kOk) << name;
  }
}

// A server validates flushed commits ahead, and then the uncommitted writes of its batch.
TEST_F(ChangeConflicts, TheFilterAlsoHoldsInAServersBatch) {
  for (const bool is_flushed : {false, true}) {
    for (const auto& [key, value, code] : {std::tuple("job:2000", kReady, StatusCode::kOk),
                                           {"job:2000", kDone, StatusCode::kConflict},
                                           {"job:1000", kReady, StatusCode::kConflict}}) {
      reset_jobs();
      Transaction tx = database_->begin();
      ASSERT_OK(tx.delete_where("job:", kIsDone, {.skip = 1}));
      Transaction batch = database_->begin();
      ASSERT_OK(is_flushed ? database_->set(key, value) : batch.set(key, value));
      ASSERT_OK(database_->compact());
      TransactionState& state = *DatabaseInternals::state(tx);
      EXPECT_OK(state.validate_flushed());
      EXPECT_EQ(state.join(DatabaseInternals::state(batch)).code(), code) << key << value;
    }
  }
}

TEST_F(ChangeConflicts, ASkippedMatchCounts) {
  EXPECT_EQ(commit_deletion_after([&] { return database_->set("job:1000", kReady); },
                                  {.limit = 1, .skip = 1}),
            StatusCode::kConflict);
}

TEST_F(ChangeConflicts, OtherReadsOfTheTransactionAreNotFiltered) {
  for (const bool counts_first : {false, true}) {
    reset_jobs();
    Transaction tx = database_->begin();
    if (counts_first) ASSERT_OK(tx.count("job:"));
    ASSERT_OK(tx.delete_where("job:", kIsDone));
    if (!counts_first) ASSERT_OK(tx.count("job:"));
    ASSERT_OK(database_->set("job:2000", kReady));
    EXPECT_CODE(tx.commit(), kConflict);
  }
}

TEST_F(ChangeConflicts, TwoUpsertsInsertOnce) {
  Transaction tx = database_->begin();
  ASSERT_OK(tx.update_where("job:", "n = 1", "{}", {.upsert = true}));
  ASSERT_OK(database_->update_where("job:", "n = 1", "{}", {.upsert = true}));
  EXPECT_CODE(tx.commit(), kConflict);
}

}  // namespace
}  // namespace ashlar::change_conflicts_test
