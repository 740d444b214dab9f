#include "read/empty_stretches.h"

#include <gtest/gtest.h>

#include <mutex>

namespace ashlar {
namespace {

class EmptyStretchesTest : public testing::Test {
 protected:
  // A range at the newest moment that finds nothing live in [from, to).
  void look(const std::string& from, const std::string& to) {
    stretches_.found_empty(from, to, now());
  }
  void set(const std::string& key) {
    const std::lock_guard lock(commit_mutex_);
    if (stretches_.has_any()) stretches_.note_set(key);
    ++last_sequence_;
  }
  // Where a range from this key would begin.
  std::string begin(const std::string& from, const EmptyStretches::Moment& moment) {
    std::string begin;
    return stretches_.pass(from, moment, &begin) ? begin : from;
  }
  std::string begin(const std::string& from) { return begin(from, now()); }
  // Where one that goes backward from this key would begin.
  std::string end(const std::string& to) {
    std::string end;
    return stretches_.pass_back(to, now(), &end) ? end : to;
  }
  EmptyStretches::Moment now() const { return {last_sequence_, now_ms_}; }

  FairMutex commit_mutex_;
  SequenceNumber last_sequence_ = 100;
  uint64_t now_ms_ = 1000;
  EmptyStretches stretches_{&commit_mutex_, &last_sequence_, [this] { return now(); }};
};

TEST_F(EmptyStretchesTest, AreKnownWhenTwoRangesFoundTheSame) {  // [EMPTY-2]
  look("b", "f");
  EXPECT_EQ(begin("c"), "c");
  look("b", "f");
  EXPECT_EQ(begin("b"), "f");
  EXPECT_EQ(begin("c"), "f");
  EXPECT_EQ(begin("a"), "a");
  EXPECT_EQ(begin("f"), "f");
}

TEST_F(EmptyStretchesTest, ArePassedBackward) {  // [EMPTY-1]
  look("b", "f");
  look("b", "f");
  EXPECT_EQ(end("b"), "b");
  EXPECT_EQ(end("c"), "b");
  EXPECT_EQ(end("f"), "b");
  EXPECT_EQ(end("g"), "g");
  set("d");
  EXPECT_EQ(end("d"), "b");
  EXPECT_EQ(end("f"), std::string("d\0", 2));
}

TEST_F(EmptyStretchesTest, AreNotKnownWhereAKeyWasSetBetweenTheTwo) {  // [EMPTY-2]
  look("b", "f");
  set("d");
  // This range was under way before: it saw nothing of the new key, and is right about what lies
  // on both sides of that.
  stretches_.found_empty("b", "f", {last_sequence_ - 1, now_ms_});
  EXPECT_EQ(begin("b"), "d");
  EXPECT_EQ(begin("d"), "d");
  EXPECT_EQ(begin("e"), "f");
}

TEST_F(EmptyStretchesTest, AreNotMadeKnownByARangeOfBeforeTheyWereWatched) {  // [EMPTY-2]
  const EmptyStretches::Moment before = now();
  set("d");
  stretches_.found_empty("b", "f", before);
  stretches_.found_empty("b", "f", before);
  EXPECT_EQ(begin("b"), "b");
}

TEST_F(EmptyStretchesTest, EndWhereAKeyIsSet) {  // [EMPTY-1]
  look("b", "f");
  look("b", "f");
  set("d");
  EXPECT_EQ(begin("b"), "d");
  EXPECT_EQ(begin("d"), "d");
  EXPECT_EQ(begin("e"), "f");
  set("b");
  EXPECT_EQ(begin("b"), "b");
}

TEST_F(EmptyStretchesTest, AreNotForReadersOfEarlierMoments) {  // [EMPTY-1]
  const EmptyStretches::Moment before = now();
  set("x");
  now_ms_ += 10;
  look("b", "f");
  look("b", "f");
  EXPECT_EQ(begin("b", before), "b");
  EXPECT_EQ(begin("b", {last_sequence_, before.now_ms}), "b");
  EXPECT_EQ(begin("b"), "f");
}

// A transaction that has lasted too long may have read what merges left for later readers.
TEST_F(EmptyStretchesTest, AreKnownForRangesThatBeginLaterThanTheSecondLook) {  // [EMPTY-1]
  look("b", "f");
  const EmptyStretches::Moment old = now();
  set("x");
  const EmptyStretches::Moment between = now();
  set("x");
  stretches_.found_empty("b", "f", old);
  EXPECT_EQ(begin("b", between), "b");
  EXPECT_EQ(begin("b"), "f");
}

TEST_F(EmptyStretchesTest, AreKnownAlthoughCommitsBecomeVisibleLate) {
  int spared = 0;
  for (int i = 0; i < 100; ++i) {
    set("x");
    const EmptyStretches::Moment late{last_sequence_ - 4, now_ms_};
    if (begin("b", late) != "b") ++spared;
    stretches_.found_empty("b", "f", late);
  }
  EXPECT_GT(spared, 80);
}

TEST_F(EmptyStretchesTest, GrowAsAQueueIsRead) {
  look("a", "b");
  look("a", "b");
  for (char key = 'b'; key < 'x'; ++key) {
    const std::string from(1, key);
    const std::string to(1, static_cast<char>(key + 1));
    ASSERT_EQ(begin("a"), from);
    look(from, to);
    look(from, to);
  }
  EXPECT_EQ(begin("a"), "x");
}

TEST_F(EmptyStretchesTest, GrowAsAStackIsRead) {
  for (char key = 'x'; key > 'b'; --key) {
    const std::string to(1, key);
    const std::string from(1, static_cast<char>(key - 1));
    ASSERT_EQ(end("x"), to);
    look(from, to);
    look(from, "x");
  }
  EXPECT_EQ(end("x"), "b");
}

// As in a queue with priorities, where what is taken next was set among what was taken already.
TEST_F(EmptyStretchesTest, AreKeptOnAllSidesOfAFewKeys) {  // [EMPTY-1]
  const std::string end(1, '\0');
  look("a", "x");
  look("a", "x");
  for (const char* key : {"m", "f", "t", "p"}) set(key);
  EXPECT_EQ(begin("a"), "f");
  EXPECT_EQ(begin("f" + end), "m");
  EXPECT_EQ(begin("m" + end), "p");
  EXPECT_EQ(begin("p" + end), "t");
  EXPECT_EQ(begin("t" + end), "x");
}

TEST_F(EmptyStretchesTest, LeavePlacesToOthersWhereManyKeysAreSet) {  // [EMPTY-1]
  for (char queue = 'a'; queue <= 'h'; ++queue) {
    const std::string from(1, queue);
    const std::string to = from + "9";
    look(from, to);
    look(from, to);
    for (char number = '1'; number < '6'; ++number) set(from + number);
  }
  for (char queue = 'a'; queue <= 'h'; ++queue) {
    const std::string from(1, queue);
    EXPECT_EQ(begin(from), from + "1");
  }
}

TEST_F(EmptyStretchesTest, AreForgottenWhenNobodyUsesThem) {
  look("b", "f");
  look("b", "f");
  for (int i = 0; i < 70000; ++i) set("x");
  EXPECT_FALSE(stretches_.has_any());
  EXPECT_EQ(begin("b"), "b");
}

}  // namespace
}  // namespace ashlar
