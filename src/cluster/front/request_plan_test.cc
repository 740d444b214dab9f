#include "cluster/front/request_plan.h"

#include <gtest/gtest.h>

namespace ashlar::cluster {
namespace {

class RequestPlanTest : public ::testing::Test {
 protected:
  using enum RequestPlan::Way;

  Result<RequestPlan> plan(redis::CommandFlags flags, const RequestContext& context) const {
    redis::Command command{};
    command.name = "example";
    command.flags = flags;
    command.in_cluster = &handlers_;
    return plan_request(command, {&command.name, 1}, context);
  }

  static constexpr redis::Port kGateway = redis::Port::kGateway;
  redis::ClusterHandlers handlers_;
};

TEST_F(RequestPlanTest, KeysNeedAShardOrATransaction) {
  EXPECT_EQ(plan(redis::kWrite, {})->way, kOnShard);
  EXPECT_EQ(plan(redis::kWrite, {redis::Port::kForwarded})->way, kOnShard);
  EXPECT_EQ(plan(redis::kWrite, {kGateway})->way, kTransaction);
  EXPECT_TRUE(plan(redis::kWrite, {kGateway})->may_forward);
  EXPECT_FALSE(plan(redis::kRead, {.port = kGateway, .is_in_transaction = true})->may_forward);
}

TEST_F(RequestPlanTest, ACoordinatorIsAtomicOnlyOnAGateway) {
  handlers_.coordinator = [](redis::Call& /*call*/) { return Status(); };
  EXPECT_EQ(plan(redis::kRead, {})->way, kCoordinator);
  EXPECT_EQ(plan(redis::kRead, {.has_chosen_shard = true})->way, kOnShard);
  EXPECT_EQ(plan(redis::kRead, {kGateway})->way, kAtCut);
  EXPECT_EQ(plan(redis::kRead, {kGateway})->handler, &handlers_.coordinator);
  EXPECT_EQ(plan(redis::kWrite, {kGateway})->way, kTransaction);
}

TEST_F(RequestPlanTest, ExecFollowsItsQueue) {
  EXPECT_EQ(plan(redis::kWrite, {kGateway, redis::kWrite})->way, kOnNode);
  EXPECT_EQ(plan(redis::kRunsQueue, {kGateway, 0})->way, kOnNode);
  EXPECT_EQ(plan(redis::kRunsQueue, {kGateway, redis::kPublishes})->way, kWithoutKeys);
  EXPECT_EQ(plan(redis::kRunsQueue, {kGateway, redis::kWatches})->way, kTransaction);
}

TEST_F(RequestPlanTest, APortRefusesTheCommandsOfOthers) {
  EXPECT_FALSE(plan(redis::kPeersOnly, {kGateway}).ok());
  EXPECT_FALSE(plan(redis::kNotOnGateway, {redis::Port::kForwarded}).ok());
  EXPECT_FALSE(plan(redis::kGatewayOnly, {}).ok());
  EXPECT_TRUE(plan(redis::kPeersOnly, {redis::Port::kPeer}).ok());
}

}  // namespace
}  // namespace ashlar::cluster
