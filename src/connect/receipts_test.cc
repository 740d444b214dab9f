#include "connect/receipts.h"

#include <gtest/gtest.h>

#include "connect/session.h"
#include "env/sim/sim_env.h"

namespace ashlar::sharing {
namespace {

// A holder whose replies get lost.
class Receipts : public testing::Test, public rpc::Delegate {
 protected:
  Result<Answer> run(const Call& call) override { return execute_on_holder(*db_, store_, call); }
  rpc::Scan scan(const Call& call) override { return open_cursor(*db_, call); }

  Result<int64_t> increment_and_lose_reply(bool arrives) {
    const auto send = [&](const Call& call) -> Result<Answer> {
      if (arrives) ASHLAR_TRY(store_.write(call).status());
      return Status(StatusCode::kUncertain, StatusSubcode::kReplyLost, "lost");
    };
    const Call call{.method = Method::kIncrement, .key = "n", .number = 1};
    return rpc::value_in<int64_t>(slots_.send_once(call, slots_.take(), send));
  }

  SimEnv env_{1};
  std::unique_ptr<Database> db_ =
      Database::open("db", {.memory_budget = 16 << 20, .env = &env_}).value();
  ReceiptStore store_{*db_};
  ReceiptSlots slots_{*this};
};

// [SHARE-2] [SHARE-4]
TEST_F(Receipts, TellACommittedWriteFromOneThatNeverRan) {
  ASSERT_TRUE(perform({.method = Method::kFeedToken}).ok());
  for (int64_t sum = 1; sum <= 3; ++sum) {
    EXPECT_TRUE(remote::is_unreachable(increment_and_lose_reply(false).status()));
    EXPECT_EQ(*increment_and_lose_reply(true), sum);
  }
  EXPECT_EQ(*db_->count(), 1U);
}

TEST_F(Receipts, AreNotWrittenWhereAnOlderReplicaMayFollow) {
  ASSERT_TRUE(db_->changes().ok());
  EXPECT_TRUE(increment_and_lose_reply(true).status().is(StatusCode::kUncertain));
  EXPECT_EQ(*db_->get("n"), "1");
}

}  // namespace
}  // namespace ashlar::sharing
