#include "wal/log_pauses.h"

#include <gtest/gtest.h>

namespace ashlar {
namespace {

class LogPausesTest : public testing::Test {
 protected:
  static constexpr uint64_t kSpan = 8 << 20;

  // Commits until one has to pause; for how many milliseconds.
  int64_t begin_next_pause(uint64_t commit_bytes) {
    now_.commit_bytes = commit_bytes;
    while (true) {
      now_.position += commit_bytes;
      ++now_.sequence;
      if (const auto pause = pauses_.begin(now_); pause.count() > 0) return pause.count();
    }
  }
  int64_t next_pause(uint64_t commit_bytes) {
    const int64_t milliseconds = begin_next_pause(commit_bytes);
    pauses_.end();
    return milliseconds;
  }

  LogPauses pauses_;
  LogPauses::Situation now_{.sequence = 1'000'000, .span_bytes = kSpan};
};

TEST_F(LogPausesTest, AQuarterLastsHalfASecondHoweverManyWrite) {
  for (int writers = 1; writers <= 8; ++writers) {
    int64_t of_all_ms = 0;
    for (const uint64_t end = now_.position + kSpan / 4; now_.position < end;) {
      of_all_ms += next_pause(100);
    }
    EXPECT_NEAR(of_all_ms / writers, 500, 20) << writers;
    begin_next_pause(100);
  }
}

TEST_F(LogPausesTest, LargeCommitsWaitLongerUpToALimit) {
  EXPECT_EQ(next_pause(100), 4);
  EXPECT_EQ(next_pause(64 << 10), 16);
  EXPECT_EQ(next_pause(kSpan), 20);
}

TEST_F(LogPausesTest, LongOnesAreRarerThanOneInTwoThousandCommits) {
  int in_a_row = 0;
  while (in_a_row < 100 && next_pause(1000) == 12) ++in_a_row;
  EXPECT_EQ(in_a_row, 16);
  int long_ones = 0;
  for (const SequenceNumber end = now_.sequence + 200'000; now_.sequence < end;) {
    if (next_pause(1000) > 4) ++long_ones;
  }
  EXPECT_NEAR(long_ones, 97, 2);
}

}  // namespace
}  // namespace ashlar
