#include "env/posix/late_answers.h"

#include <gtest/gtest.h>

namespace ashlar {
namespace {

int reads_asleep_behind(bool is_late, LateAnswers* answers) {
  answers->note_answer(is_late);
  int reads = 0;
  while (reads < 1000 && !answers->may_stay_awake()) ++reads;
  return reads;
}

TEST(LateAnswers, ASingleOneAmongManyInTimeSendsTheNextReadsToSleep) {
  LateAnswers answers;
  EXPECT_TRUE(answers.may_stay_awake());
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 7; ++i) EXPECT_EQ(reads_asleep_behind(false, &answers), 0);
    EXPECT_EQ(reads_asleep_behind(true, &answers), LateAnswers::kReadsBehindOne);
  }
}

TEST(LateAnswers, ASlowDeviceIsTriedSeldomUntilItAnswersInTime) {
  LateAnswers answers;
  reads_asleep_behind(true, &answers);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(reads_asleep_behind(true, &answers), LateAnswers::kReadsBehindTwo);
  }
  EXPECT_EQ(reads_asleep_behind(false, &answers), 0);
}

}  // namespace
}  // namespace ashlar
