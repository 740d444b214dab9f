#include "version/history.h"

#include <gtest/gtest.h>

#include "base/limits.h"

namespace ashlar {
namespace {

TEST(History, AStateBelongsToTheOldestEpochThatHasIt) {
  const History history{7, {{10, 1}, {20, 2}, {30, 3}}};
  EXPECT_EQ(history.position_of(9), (Position{7, 9}));
  EXPECT_EQ(history.position_of(10), (Position{1, 10}));
  EXPECT_EQ(history.position_of(20), (Position{1, 20}));
  EXPECT_EQ(history.position_of(21), (Position{2, 21}));
  EXPECT_EQ(history.position_of(99), (Position{3, 99}));
  for (SequenceNumber sequence = 0; sequence <= 40; ++sequence) {
    EXPECT_TRUE(history.includes(history.position_of(sequence), 40)) << sequence;
  }
}

TEST(History, StatesBeyondAnEpochsEndAreForeign) {  // [HIST-1]
  const History history{7, {{10, 1}, {20, 2}}};
  EXPECT_TRUE(history.includes({2, 20}, 25));
  EXPECT_TRUE(history.includes({7, 10}, 25));
  for (const Position position : {Position{1, 21}, {2, 19}, {2, 26}, {7, 11}, {9, 5}, {0, 5}}) {
    EXPECT_FALSE(history.includes(position, 25)) << position.epoch << "-" << position.sequence;
  }
}

TEST(History, ANewEpochReplacesThoseWithoutACommit) {
  History history{7, {}};
  for (uint64_t id = 1; id <= 3; ++id) history.begin_epoch(10, id);
  EXPECT_EQ(history, (History{7, {{10, 1}, {10, 3}}}));
  history.begin_epoch(15, 4);
  history.begin_epoch(12, 5);  // commits were lost
  EXPECT_EQ(history, (History{7, {{10, 1}, {10, 3}, {12, 5}}}));
  history.begin_epoch(9, 0);
  EXPECT_EQ(history, (History{7, {{9, 1}}}));
}

TEST(History, TheOldestEpochAndTheOriginAreForgottenAtTheLimit) {
  History history{7, {}};
  for (uint64_t i = 1; i <= History::kMostEpochs + 1; ++i) history.begin_epoch(i, 100 + i);
  EXPECT_EQ(history.epochs.size(), History::kMostEpochs);
  EXPECT_FALSE(history.includes({7, 0}, 5000));
  EXPECT_FALSE(history.includes({101, 2}, 5000));
  EXPECT_FALSE(history.includes(history.position_of(1), 5000));
  EXPECT_TRUE(history.includes({102, 3}, 5000));
  EXPECT_EQ(History::decode(history.encode()).value(), history);
  history.epochs.push_back({5000, 1});
  EXPECT_TRUE(History::decode(history.encode()).status().is(StatusCode::kCorruption));
}

TEST(History, DecodesTheExampleOfTheFormat) {
  const std::string bytes("\7\0\0\0\0\0\0\0\xac\2\1\0\0\0\0\0\0\0", 18);
  EXPECT_EQ(History::decode(bytes).value(), (History{7, {{300, 1}}}));
  for (std::size_t length = 0; length < bytes.size(); ++length) {
    EXPECT_EQ(History::decode(bytes.substr(0, length)).ok(), length == 8) << length;
  }
}

TEST(History, InvalidEpochsAreCorruption) {
  for (const History& history : {History{7, {{2, 1}, {1, 2}}}, History{7, {{1, 0}}},
                                 History{7, {{kMaximumSequence + 1, 1}}}}) {
    EXPECT_TRUE(History::decode(history.encode()).status().is(StatusCode::kCorruption));
  }
}

}  // namespace
}  // namespace ashlar
