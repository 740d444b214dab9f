#include "server/run/commit_delay.h"

#include <gtest/gtest.h>

namespace ashlar::redis {
namespace {

constexpr uint64_t kShortRoundNs = 1'000'000;

// In each round four clients are answered and four are queued.
int count_delayed_rounds(CommitDelay* delay, int rounds, bool clients_return) {
  int delayed = 0;
  for (int round = 0; round < rounds; ++round) {
    delay->note_round(0, kShortRoundNs, 8);
    const bool waits = delay->holds(4, kShortRoundNs);
    if (waits) ++delayed;
    delay->note_batch(waits && clients_return ? 8 : 4);
  }
  return delayed;
}

TEST(CommitDelay, ALoneClientNeverWaits) {
  CommitDelay delay;
  delay.note_round(0, kShortRoundNs, 1);
  EXPECT_FALSE(delay.holds(1, kShortRoundNs));
}

TEST(CommitDelay, EndsWithTheLastClientOrAtTheDeadline) {
  CommitDelay delay;
  delay.note_round(0, kShortRoundNs, 8);
  EXPECT_TRUE(delay.holds(7, kShortRoundNs));
  EXPECT_FALSE(delay.holds(8, kShortRoundNs));
  EXPECT_FALSE(delay.holds(7, 2 * kShortRoundNs));
  delay.note_round(0, 20 * kShortRoundNs, 8);
  EXPECT_EQ(delay.deadline_ns(), 20 * kShortRoundNs + CommitDelay::kMaximumDelayNs);
}

TEST(CommitDelay, BacksOffWhileClientsDoNotReturn) {
  CommitDelay delay;
  EXPECT_LT(count_delayed_rounds(&delay, 1000, false), 50);
  EXPECT_GT(count_delayed_rounds(&delay, 1000, true), 800);
}

}  // namespace
}  // namespace ashlar::redis
