#include "wal/log_tail.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "env/sim/sim_env.h"
#include "wal/generation.h"
#include "wal/log_test_support.h"

namespace ashlar {
namespace {

// Ten commits that only the ring holds, left by a killed process.
class LogTail : public testing::Test {
 protected:
  static constexpr char kTailFolder[] = "/log";
  static constexpr char kRing[] = "/log/log.ring";
  static constexpr std::size_t kCommits = 10;

  void write(std::size_t value_bytes, uint64_t bytes_before = 0) {
    ASSERT_TRUE(sim_.create_folder(kTailFolder).ok());
    ASSERT_TRUE(log_.create().ok());
    while (log_.end() < bytes_before) ASSERT_TRUE(log_.append(value_bytes).ok());
    ASSERT_TRUE(log_.sync().ok());
    for (std::size_t i = 0; i < kCommits; ++i) {
      starts_.push_back(log_.writer().end());
      ASSERT_TRUE(log_.append(value_bytes).ok());
    }
    starts_.push_back(log_.end());
  }
  void flip(uint64_t position) {
    ASSERT_TRUE(sim_.flip_bit(kRing, position % kRingBytes * 8 + position % 8).ok());
  }
  static Result<LogEnd> replay_in(Env& env,
                                  ReplayOptions::Tail tail = ReplayOptions::Tail::kBesideWriter) {
    return replay_log(env, kTailFolder, 0, [](const LogFrame&) { return Status(); },
                      {.tail = tail});
  }
  std::unique_ptr<SimEnv> rebooted() {
    SimCrash crash = sim_.crash_points();
    crash.advance_to(crash.operation_count());
    SimDisk disk = crash.killed();
    disk.note_power_cut();
    return sim_.restart(std::move(disk), 2);
  }

  static constexpr std::size_t kRingBytes = 16 << 10;
  SimEnv sim_{1};
  TestLog log_{&sim_, kTailFolder, {.segment_bytes = 64 << 10, .ring_bytes = kRingBytes}};
  std::vector<uint64_t> starts_;
};

TEST_F(LogTail, EveryFlippedByteBeforeTheLastCommitIsCorruption) {  // [LOG-16]
  write(20);
  for (uint64_t at = starts_.front(); at < starts_[kCommits - 1]; ++at) {
    flip(at);
    const Status status = log_.replay().status();
    ASSERT_TRUE(status.is(StatusCode::kCorruption)) << at;
    ASSERT_NE(status.message().find("log.ring: offset"), std::string::npos);
    flip(at);
  }
  EXPECT_FALSE(log_.replay().value().dropped);
}

TEST_F(LogTail, EveryFlippedByteOfTheLastCommitIsReported) {
  write(20);
  for (uint64_t at = starts_[kCommits - 1]; at < starts_.back(); ++at) {
    flip(at);
    const LogEnd end = log_.replay().value();
    ASSERT_TRUE(end.dropped) << at;
    const DroppedCommits dropped = end.dropped.value_or(DroppedCommits());
    EXPECT_EQ(dropped.first, kCommits);
    EXPECT_EQ(dropped.intact, 0u);
    flip(at);
  }
}

TEST_F(LogTail, DamageIsFoundAmongEarlierLapsAndAcrossSegments) {
  write(1000, 58 << 10);
  ASSERT_GT(starts_.back(), 64u << 10);
  EXPECT_FALSE(log_.replay().value().dropped);
  for (std::size_t i = 0; i + 1 < kCommits; ++i) {
    if (starts_[i] < log_.writer().written()) continue;
    flip(starts_[i] + 5);
    EXPECT_TRUE(log_.replay().status().is(StatusCode::kCorruption)) << i;
    flip(starts_[i] + 5);
  }
}

TEST_F(LogTail, DamageInAnUnsyncedPartOfASegmentIsCorruption) {
  write(1000);
  while (log_.end() < 3 * kRingBytes) ASSERT_TRUE(log_.append(1000).ok());
  ASSERT_EQ(log_.writer().durable(), 0u);
  ASSERT_TRUE(sim_.flip_bit(log_.segment(1), 8 * (kLogBlockBytes + 100)).ok());
  EXPECT_TRUE(log_.replay().status().is(StatusCode::kCorruption));
}

TEST_F(LogTail, AfterARestartTheDroppedCommitsAreCounted) {
  write(20);
  flip(starts_[2] + 30);
  const LogEnd end = replay_in(*rebooted()).value();
  EXPECT_EQ(end.last_sequence, 2u);
  ASSERT_TRUE(end.dropped);
  const DroppedCommits dropped = end.dropped.value_or(DroppedCommits());
  EXPECT_EQ(dropped.file, kRing);
  EXPECT_EQ(dropped.offset, starts_[2]);
  EXPECT_EQ(dropped.first, 3u);
  EXPECT_EQ(dropped.intact, 7u);
}

TEST_F(LogTail, InACopyAFlippedBitIsCorruptionButAMissingSectorIsNot) {
  write(200);
  sim_.remount();
  for (const uint64_t at : {starts_[0], starts_[1] + 5, starts_[1] + 9, starts_[3] + 100}) {
    flip(at);
    EXPECT_TRUE(log_.replay().status().is(StatusCode::kCorruption)) << at;
    flip(at);
  }
  ASSERT_TRUE(sim_.overwrite(kRing, 512, std::string(512, '\0')).ok());
  const LogEnd end = log_.replay().value();
  ASSERT_TRUE(end.dropped);
  const DroppedCommits dropped = end.dropped.value_or(DroppedCommits());
  EXPECT_GT(dropped.intact, 0u);
}

// Neither case has a later frame that shows the commit as durable.
TEST_F(LogTail, InACopyAFlippedBitOfASyncedCommitIsCorruptionAtAnySizeAndInTheLastOne) {
  write(20);
  std::vector<LogRange> frames;
  for (const std::size_t value_bytes : {20'000, 300}) {
    const uint64_t start = log_.end();
    ASSERT_TRUE(log_.append(value_bytes).ok());
    frames.push_back({start, log_.end()});
  }
  ASSERT_TRUE(log_.sync().ok());
  sim_.remount();
  ASSERT_TRUE(sim_.overwrite(kRing, 0, std::string(kRingBytes, '\0')).ok());
  const auto replay_with_flip = [&](uint64_t bit) {
    EXPECT_TRUE(sim_.flip_bit(log_.segment(1), 8 * kLogBlockBytes + bit).ok());
    Result<LogEnd> end = log_.replay();
    EXPECT_TRUE(sim_.flip_bit(log_.segment(1), 8 * kLogBlockBytes + bit).ok());
    return end;
  };
  const std::string bytes = read_file(sim_, log_.segment(1)).value().substr(kLogBlockBytes);
  for (const auto& [start, end] : frames) {
    for (uint64_t bit = 8 * start; bit < 8 * end; bit += bit < 8 * (start + 64) ? 1 : 61) {
      const bool may_be_tear = bytes.find_first_not_of('\0', bit / 8 + 1) > (bit / 8 | 511U);
      const Result<LogEnd> replayed = replay_with_flip(bit);
      const bool hit_padding = replayed.ok() && replayed->last_sequence == kCommits + 2;
      ASSERT_TRUE(replayed.ok() ? hit_padding || (may_be_tear && replayed->dropped.has_value())
                                : replayed.status().is(StatusCode::kCorruption))
          << bit / 8 - start << " of " << end - start;
    }
  }
}

TEST_F(LogTail, AnIncompleteLastCommitIsReportedOnlyWithoutAWriter) {
  write(200);
  ASSERT_TRUE(sim_.overwrite(kRing, starts_.back() - 100, std::string(100, '\0')).ok());
  EXPECT_FALSE(replay_in(sim_).value().dropped);
  EXPECT_TRUE(replay_in(sim_, ReplayOptions::Tail::kWithoutWriter).value().dropped);
}

TEST_F(LogTail, ATruncatedRingIsCorruptionOrAfterARestartAWarning) {
  write(20);
  ASSERT_TRUE(sim_.set_length(kRing, 5000).ok());
  EXPECT_TRUE(log_.replay().status().is(StatusCode::kCorruption));
  EXPECT_TRUE(replay_in(*rebooted()).value().dropped);
}

TEST(Generation, TellsWhatAReaderSharesWithTheWriter) {
  SimRandom random(1);
  for (int i = 0; i < 100; ++i) {
    const uint64_t plain = random.next();
    const uint64_t generation = make_generation(plain, {7, 8});
    EXPECT_EQ(generation >> 32, plain >> 32);
    EXPECT_EQ(continuity_of(generation, {7, 8}), Continuity::kSameCache);
    EXPECT_EQ(continuity_of(generation, {7, 9}), Continuity::kSameBoot);
    EXPECT_EQ(continuity_of(generation, {7, 0}), Continuity::kSameBoot);
    EXPECT_EQ(continuity_of(generation, {6, 8}), Continuity::kNone);
    EXPECT_EQ(continuity_of(generation, {}), Continuity::kNone);
    EXPECT_EQ(continuity_of(plain, {7, 8}), Continuity::kNone);  // written by the first release
  }
}

}  // namespace
}  // namespace ashlar
