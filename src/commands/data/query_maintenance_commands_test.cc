// What no client can bring about; tests/server/test_queries.py has the rest.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "api/database_internals.h"
#include "commands/core/call.h"
#include "commands/core/session.h"
#include "commands/data/families.h"
#include "env/sim/sim_env.h"
#include "txn/transaction_state.h"

namespace ashlar::redis::query_maintenance_commands_test {
namespace {

using testing::HasSubstr;

class QueryMaintenanceTest : public testing::Test {
 protected:
  void SetUp() override {
    db_ = Database::open("/db", {.memory_budget = std::size_t{64} << 20, .env = &env_}).value();
    add_query_commands(&table_, [this](const Call&) -> Database& { return *db_; });
  }

  // The reply, or the text of the error.
  std::string run(const std::vector<std::string_view>& arguments) {
    TransactionState transaction(DatabaseInternals::engine(*db_), {});
    Store store(transaction, ids_);
    store.allowance() = Allowance(Allowance::kUnlimited, SIZE_MAX, &cancelled_);
    std::string frames;
    Reply reply(&frames, Protocol::kResp2);
    Session session;
    Effects effects;
    Call call{*table_.resolve(arguments), arguments, reply,  store,
              session.database,           session,   effects};
    const Status status = call.command.handler(call);
    return status.ok() ? frames : error_text(status);
  }

  SimEnv env_{1};
  std::unique_ptr<Database> db_;
  CommandTable table_;
  CollectionIds ids_{1};
  std::atomic<bool> cancelled_{false};
};

TEST_F(QueryMaintenanceTest, VerifyReportsABrokenCollection) {
  EXPECT_THAT(run({"ASH.VERIFY"}), HasSubstr("problems\r\n*0\r\n"));
  TransactionState transaction(DatabaseInternals::engine(*db_), {});
  ASSERT_TRUE(Store(transaction, ids_).put_head({0, "broken"}, "\x01", 0).ok());
  ASSERT_TRUE(transaction.commit().ok());
  EXPECT_THAT(run({"ASH.VERIFY"}), HasSubstr("key 'broken'"));
}

// The simulated background threads run only while a caller waits in the engine.
TEST_F(QueryMaintenanceTest, CancelledCommandsEndWithoutTheirWork) {
  for (int number = 0; number < 1000; ++number) {
    ASSERT_TRUE(db_->set(std::to_string(number), R"({"a":1})").ok());
  }
  ASSERT_TRUE(db_->flush().ok());
  cancelled_ = true;
  EXPECT_THAT(run({"ASH.COUNT", "", "a = 1"}), HasSubstr("cancelled"));
  EXPECT_THAT(run({"ASH.VERIFY"}), HasSubstr("cancelled"));
  EXPECT_THAT(run({"ASH.INDEX", "CREATE", "by_a", "FIELD", "a"}), HasSubstr("cancelled"));
  EXPECT_THAT(run({"ASH.INDEX", "REBUILD", "by_a"}), HasSubstr("cancelled"));
  EXPECT_THAT(run({"ASH.INDEX", "LIST"}), HasSubstr("building"));
}

}  // namespace
}  // namespace ashlar::redis::query_maintenance_commands_test
