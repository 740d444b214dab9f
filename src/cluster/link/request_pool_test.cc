#include "cluster/link/request_pool.h"

#include <gtest/gtest.h>

namespace ashlar::cluster::request_pool_test {

using Policy = LateAnswerPolicy;

uint64_t late_after_answers(Policy* policy, uint64_t waited_ns) {
  for (int answer = 0; answer < 100; ++answer) policy->note_answer(waited_ns);
  return policy->late_after_ns(Policy::kManyPaused);
}

TEST(LateAnswerPolicy, AUsualAnswerOfABusyClusterIsNotLate) {
  Policy policy;
  EXPECT_GT(late_after_answers(&policy, 100'000'000), 300'000'000U);
  EXPECT_EQ(policy.late_after_ns(Policy::kManyPaused - 1), Policy::kMinimumNs);
}

TEST(LateAnswerPolicy, TimeoutsHaveALimitedAndPassingEffect) {
  Policy policy;
  EXPECT_LE(late_after_answers(&policy, kRequestTimeoutNs), Policy::kMaximumNs);
  EXPECT_EQ(late_after_answers(&policy, 1'000'000), Policy::kMinimumNs);
}

}  // namespace ashlar::cluster::request_pool_test
