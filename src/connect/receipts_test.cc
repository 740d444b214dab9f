#include "connect/receipts.h"

#include <gtest/gtest.h>

#include "api/database_internals.h"
#include "db/engine.h"
#include "env/sim/sim_env.h"

namespace ashlar::sharing {
namespace {

// A holder whose replies get lost.
class Receipts : public testing::Test {
 protected:
  Result<int64_t> increment_and_lose_reply(bool arrives) {
    const auto send = [&](const Call& call) -> Result<Answer> {
      if (arrives) ASHLAR_TRY(store_.write(call).status());
      return Status(StatusCode::kUncertain, StatusSubcode::kReplyLost, "lost");
    };
    const Call call{.method = Method::kIncrement, .key = "n", .number = 1};
    return value_in<int64_t>(slots_.send_once(call, slots_.take(), send));
  }

  SimEnv env_{1};
  std::unique_ptr<Database> db_ =
      Database::open("db", {.memory_budget = 16 << 20, .env = &env_}).value();
  ReceiptStore store_{*db_};
  ReceiptSlots slots_{[this](const Call& call) { return store_.find(call.receipt); }};
};

// [SHARE-2] [SHARE-4]
TEST_F(Receipts, TellACommittedWriteFromOneThatNeverRan) {
  ASSERT_TRUE(store_.enable().ok());
  for (int64_t sum = 1; sum <= 3; ++sum) {
    EXPECT_TRUE(remote::is_unreachable(increment_and_lose_reply(false).status()));
    EXPECT_EQ(*increment_and_lose_reply(true), sum);
  }
  EXPECT_EQ(*db_->count(), 1U);
}

TEST_F(Receipts, AreWrittenAfterAFeed) {
  ASSERT_TRUE(db_->changes().ok());
  ReceiptStore store(*db_);
  ASSERT_TRUE(
      store.write({.method = Method::kIncrement, .key = "n", .number = 7, .receipt = {1, 1}}).ok());
  EXPECT_EQ(*value_in<int64_t>(store.find({1, 1})), 7);
}

std::unique_ptr<Database> open_on(SimEnv& env) {
  return Database::open("db", {.memory_budget = 16 << 20, .env = &env}).value();
}

// Write number N has set "n" to N. Returns the number of the last write that the disk holds.
int64_t check_receipts(SimEnv& env, int64_t writes) {
  const auto db = open_on(env);
  const int64_t last = std::stoll(db->get("n").value_or("0"));
  ReceiptStore store(*db);
  for (int64_t number = 1; number <= writes; ++number) {
    const auto found = value_in<int64_t>(store.find({1, static_cast<uint64_t>(number)}));
    EXPECT_EQ(found.status().code(), number == last ? StatusCode::kOk : StatusCode::kNotFound);
    EXPECT_EQ(found.value_or(number), number);
  }
  // What a guest has been told survives another power loss.
  EXPECT_EQ(open_on(*env.after_power_cut(1))->get("n").value_or("0"), std::to_string(last));
  return last;
}

// [SHARE-2]
TEST_F(Receipts, SurviveAPowerLossExactlyIfTheirWriteDoes) {
  int64_t durable = 0;
  for (int64_t number = 1; number <= 6; ++number) {
    env_.forget_history();
    const Durability durability = number % 2 == 0 ? Durability::kDisk : Durability::kProcess;
    ASSERT_TRUE(store_
                    .write({.method = Method::kIncrement,
                            .key = "n",
                            .number = 1,
                            .write = {durability},
                            .receipt = {1, static_cast<uint64_t>(number)}})
                    .ok());
    if (number == 3) {
      ASSERT_TRUE(db_->flush().ok());
    }
    SimRandom random(static_cast<uint64_t>(number));
    SimCrash crash = env_.crash_points();
    for (std::size_t at = 0; at <= crash.operation_count(); ++at) {
      crash.advance_to(at);
      EXPECT_GE(check_receipts(*env_.restart(crash.image(crash.random_fates(&random)), 1), number),
                durable);
    }
    if (durability == Durability::kDisk) durable = number;
    EXPECT_GE(check_receipts(*env_.after_power_cut(2), number), durable);
    EXPECT_EQ(check_receipts(*env_.after_kill(3), number), number);
  }
}

// Adds 10 to "n" just before the first commit that passes.
struct Intruder final : CommitRelay {
  explicit Intruder(Database& its_database) : database(its_database) {}
  Status commit(CommitGate* gate, Commit* commit) override {
    if (++commits == 1) ASHLAR_TRY(database.increment("n", 10).status());
    return DatabaseInternals::engine(database).write_directly(gate, commit);
  }

  Database& database;
  int commits = 0;
};

// [SHARE-2] [TXN-9]
TEST_F(Receipts, HoldTheAnswerOfAWriteThatItsCommitHasMadeAgain) {
  ASSERT_TRUE(store_.enable().ok());
  ASSERT_TRUE(db_->sync().ok());
  env_.forget_history();
  Intruder intruder(*db_);
  DatabaseInternals::engine(*db_).set_relay(&intruder);
  const Result<Answer> answer =
      store_.write({.method = Method::kIncrement, .key = "n", .number = 1, .receipt = {1, 1}});
  DatabaseInternals::engine(*db_).set_relay(nullptr);
  EXPECT_EQ(*value_in<int64_t>(answer), 11);
  EXPECT_EQ(intruder.commits, 2);  // so there was no second attempt
  ASSERT_TRUE(db_->sync().ok());
  SimRandom random(1);
  SimCrash crash = env_.crash_points();
  for (std::size_t at = 0; at <= crash.operation_count(); ++at) {
    crash.advance_to(at);
    const auto after = env_.restart(crash.image(crash.random_fates(&random)), 1);
    const auto db = open_on(*after);
    const std::string sum = db->get("n").value_or("0");
    const auto found = value_in<int64_t>(ReceiptStore(*db).find({1, 1}));
    EXPECT_EQ(found.value_or(0), sum == "11" ? 11 : 0);
    EXPECT_TRUE(sum == "11" || (at < crash.operation_count() && (sum == "0" || sum == "10")));
  }
}

}  // namespace
}  // namespace ashlar::sharing
