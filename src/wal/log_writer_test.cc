#include "wal/log_writer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <random>
#include <thread>

#include "env/sim/sim_env.h"
#include "wal/log_test_support.h"

namespace ashlar {
namespace {

using Need = LogWriter::Need;

constexpr LogOptions kSmall{.segment_bytes = 64 << 10, .ring_bytes = 16 << 10, .prewrite = false};
// A rest() drops a segment that was made ahead.
constexpr LogOptions kWithShort{
    .segment_bytes = 64 << 10, .short_segment_bytes = 32 << 10, .ring_bytes = 16 << 10};
// And goes on with a smaller ring, until make_files() makes a larger one.
constexpr LogOptions kWithSmallRing{
    .segment_bytes = 64 << 10, .ring_bytes = 64 << 10, .small_ring_bytes = 16 << 10};
constexpr LogOptions kRoomy{.segment_bytes = 1 << 20, .ring_bytes = 1 << 20, .prewrite = true};

class LogWriterTest : public testing::Test {
 protected:
  TemporaryFolder folder_;
};

TEST_F(LogWriterTest, SyncedCommitsAreReadBackWithoutTheRing) {
  TestLog log(real_env(), folder_.path(), kRoomy);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(static_cast<std::size_t>(i) * 10).ok());
  ASSERT_TRUE(log.sync().ok());
  EXPECT_EQ(log.writer().durable(), log.writer().end());
  EXPECT_EQ(log.writer().durable() % kLogBlockBytes, 0u);
  log.drop();
  log.lose_ring();
  const Result<LogEnd> end = log.replay();
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_EQ(log.replayed(), sequences(100));
  EXPECT_EQ(end->last_sequence, 100u);
  EXPECT_EQ(end->ring_bytes_used, 0u);
}

TEST_F(LogWriterTest, CommitsThatOnlyTheRingHoldsSurviveTheProcess) {
  TestLog log(real_env(), folder_.path(), kRoomy);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append(100).ok());
  ASSERT_TRUE(log.sync().ok());
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append(100).ok());
  log.drop();
  Result<LogEnd> end = log.replay();
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_EQ(log.replayed(), sequences(20));
  EXPECT_GT(end->ring_bytes_used, 1000u);

  // Twice, since a crash may come in between.
  ASSERT_TRUE(complete_newest_generation(*real_env(), log.folder(), *end).ok());
  ASSERT_TRUE(complete_newest_generation(*real_env(), log.folder(), *end).ok());
  log.lose_ring();
  end = log.replay();
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_EQ(log.replayed(), sequences(20));
  EXPECT_EQ(end->ring_bytes_used, 0u);
}

TEST_F(LogWriterTest, RingWrapsAroundManyTimes) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  for (std::size_t i = 0; i < 400; ++i) {
    ASSERT_TRUE(log.append(i * 37 % 3000).ok());
    if (i % 50 != 0) continue;
    ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
  }
  log.drop();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(400));
}

// Such a ring's blocks are copied before they are written, in pieces that end anywhere in it.
TEST_F(LogWriterTest, ALargeRingIsWrittenAsItWas) {
  const LogOptions options{.segment_bytes = 4 << 20, .ring_bytes = 8 << 20, .prewrite = false};
  TestLog log(real_env(), folder_.path(), options);
  ASSERT_TRUE(log.create().ok());
  std::mt19937_64 random(1);
  for (std::size_t i = 0; i < 2000; ++i) {
    const std::size_t most = i % 500 == 7 ? 10 << 20 : i % 50 == 7 ? 500'000 : 20'000;
    ASSERT_TRUE(log.append(random() % most).ok());
    if (random() % 200 == 0) {
      ASSERT_TRUE(log.sync().ok());
    }
    if (random() % 50 == 0) {
      ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kSegments).ok());
    }
  }
  ASSERT_TRUE(log.sync().ok());
  log.drop();
  log.lose_ring();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(2000));
}

TEST_F(LogWriterTest, AFullRingIsWrittenPieceByPieceAndWaitsForOneOnly) {  // [LOG-11]
  constexpr std::size_t kRing = 4 << 20;
  constexpr std::size_t kCommits = 1000;
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 8 * kRing, .ring_bytes = kRing});
  ASSERT_TRUE(log.create().ok());
  std::size_t pieces = 0;
  for (std::size_t i = 0; i < kCommits; ++i) {
    const uint64_t written = log.writer().written();
    ASSERT_TRUE(log.append(i * 37 % 30'000).ok());
    if (log.writer().written() == written) continue;
    ++pieces;
    EXPECT_GE(log.writer().end() - log.writer().written(), kRing / 2) << i;
  }
  EXPECT_GE(pieces, 5);
  log.drop();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(kCommits));
}

// [LOG-6] What was moved out of the ring to make room is in a segment, and durable with the next
// sync, whether anything was appended since or not.
TEST_F(LogWriterTest, WhatIsOnlyWrittenOutIsMadeDurableByASync) {
  TestLog log(real_env(), folder_.path(), kRoomy);
  ASSERT_TRUE(log.create().ok());
  const uint64_t start = log.writer().durable();
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append(100).ok());
  ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kSegments).ok());
  EXPECT_EQ(log.writer().written(), log.writer().end());
  EXPECT_EQ(log.writer().durable(), start);
  ASSERT_TRUE(log.sync().ok());
  EXPECT_EQ(log.writer().durable(), log.writer().end());
  ASSERT_TRUE(log.append(100).ok());
  ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kSegments).ok());
  ASSERT_TRUE(log.append(100).ok());
  ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
  EXPECT_EQ(log.writer().durable(), log.writer().end());
  log.drop();
  log.lose_ring();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(12));
}

TEST_F(LogWriterTest, AnAppendWaitsForRoomBesideAThreadThatWritesPieces) {
  constexpr std::size_t kRing = 2 << 20;
  constexpr std::size_t kCommits = 2000;
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 2 * kRing, .ring_bytes = kRing});
  ASSERT_TRUE(log.create().ok());
  std::atomic<bool> stop{false};
  std::thread background([&] {
    while (!stop.load()) {
      EXPECT_TRUE(log.writer().write_out(LogWriter::Reach::kSegments).ok());
      EXPECT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
    }
  });
  for (std::size_t i = 0; i < kCommits; ++i) EXPECT_TRUE(log.append(i * 37 % 30'000).ok()) << i;
  stop.store(true);
  background.join();
  EXPECT_TRUE(log.sync().ok());
  log.drop();
  log.lose_ring();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(kCommits));
}

TEST_F(LogWriterTest, WritersPauseAgainAndAgainWhileTheRingIsNearlyFull) {
  constexpr std::size_t kRing = 2 << 20;
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 16 * kRing, .ring_bytes = kRing});
  ASSERT_TRUE(log.create().ok());
  const auto fill_to = [&](std::size_t bytes) {
    while (log.writer().end() - log.writer().written() < bytes) EXPECT_TRUE(log.append(1).ok());
  };
  fill_to(kRing / 4 * 3 - 1000);
  EXPECT_EQ(log.writer().statistics().pauses, 0u);
  fill_to(kRing - 1000);
  const uint64_t in_the_last_quarter = log.writer().statistics().pauses;
  EXPECT_GE(in_the_last_quarter, 100u);
  EXPECT_LE(in_the_last_quarter, 128u);
}

// Else they would fill the ring before that thread has a processor, and wait for the disk.
TEST_F(LogWriterTest, WritersGiveWayToWhoeverWasAskedToMakeRoom) {
  constexpr std::size_t kRing = 2 << 20;
  for (const bool somebody_listens : {false, true}) {
    SimEnv sim(1);
    TestLog log(&sim, "/", {.segment_bytes = 16 * kRing, .ring_bytes = kRing});
    ASSERT_TRUE(log.create().ok());
    if (somebody_listens) log.writer().set_listener([](LogWriter::Need) {});
    const uint64_t start_ns = sim.monotonic_ns();
    while (log.writer().end() < kRing - 10'000) ASSERT_TRUE(log.append(100).ok());
    EXPECT_EQ(sim.monotonic_ns() - start_ns > 10'000'000, somebody_listens);
  }
}

// Else the one that comes to its end would wait for as long as the disk does not answer.
TEST_F(LogWriterTest, WritersPauseNearTheEndOfASegmentWhileTheNextIsBeingMade) {
  constexpr std::size_t kSegment = 256 << 10;
  TestLog log(real_env(), folder_.path(), {.segment_bytes = kSegment, .ring_bytes = 8 * kSegment});
  ASSERT_TRUE(log.create().ok());
  ASSERT_TRUE(log.writer().make_files().ok());  // the reserve
  const auto pauses_up_to = [&](uint64_t position) {
    while (log.writer().end() < position) EXPECT_TRUE(log.append(1).ok());
    return log.writer().statistics().pauses;
  };
  pauses_up_to(kSegment / 2);
  uint64_t pauses = 0;
  log.while_making_a_file = [&] {
    EXPECT_EQ(pauses_up_to(kSegment / 4 * 3 - 1000), 0u);
    pauses = pauses_up_to(kSegment / 8 * 7);
  };
  ASSERT_TRUE(log.writer().make_files().ok());
  EXPECT_NEAR(pauses, 60, 4);  // however short it is
  EXPECT_EQ(pauses_up_to(kSegment + kSegment / 2), pauses);
}

TEST_F(LogWriterTest, WritersPauseNearTheEndOfASegmentWhileOtherFilesAreMadeFirst) {
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 64 << 10, .ring_bytes = 1 << 20});
  ASSERT_TRUE(log.create().ok());
  log.while_making_a_file = [&] {  // the reserve
    while (log.writer().end() < 56 << 10) EXPECT_TRUE(log.append(1000).ok());
  };
  ASSERT_TRUE(log.writer().make_files().ok());
  EXPECT_GE(log.writer().statistics().pauses, 7u);
}

// Whoever comes to the end of a segment before the next one is there waits for that, not until all
// of the ring is written.
TEST_F(LogWriterTest, ASegmentIsLeftWithoutWritingOutTheRing) {
  constexpr std::size_t kSegment = 128 << 10;
  TestLog log(real_env(), folder_.path(), {.segment_bytes = kSegment, .ring_bytes = 8 * kSegment});
  ASSERT_TRUE(log.create().ok());
  const uint64_t start = log.writer().written();
  while (log.writer().end() < start + 4 * kSegment) ASSERT_TRUE(log.append(1000).ok());
  EXPECT_EQ(log.writer().written(), start);
  const uint64_t commits = log.last_sequence();
  log.drop();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(commits));
}

TEST_F(LogWriterTest, FramesLargerThanTheRingAndThanASegmentAreWrittenThrough) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  const std::size_t sizes[] = {100,         16300, 16384 - 60, 40000,     10,      65450,
                               65536,       200,   300000,     5,         1 << 21, 61000,
                               131072 - 43, 1,     8192,       65536 - 43};
  for (const std::size_t bytes : sizes) ASSERT_TRUE(log.append(bytes).ok()) << bytes;
  log.drop();
  const Result<LogEnd> end = log.replay();
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_EQ(log.replayed(), sequences(std::size(sizes)));
}

TEST_F(LogWriterTest, LargestCommitIsReadAgainAndALargerOneIsRefused) {
  const std::string value(kMaximumCommitBytes, 'v');
  Operation operation;
  operation.key = "key";
  operation.value = value;
  operation.value.remove_suffix(encoded_operation_bytes(operation) - kMaximumCommitBytes);
  std::string operations;
  encode_operation(operation, &operations);
  const uint32_t digest = verify_operations(operations).value();
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  uint64_t end = 0;
  ASSERT_TRUE(log.writer().append(1, operations, digest, &end).ok());
  EXPECT_TRUE(log.writer().append(2, operations + "m", digest, &end).is(StatusCode::kTooLarge));
  log.drop();
  const Result<LogEnd> replayed =
      replay_log(*real_env(), folder_.path(), 0, [&](const LogFrame& frame) {
        EXPECT_EQ(frame.sequence, 1u);
        EXPECT_TRUE(frame.operations == operations);
        return Status();
      });
  ASSERT_TRUE(replayed.ok()) << replayed.status().to_string();
  EXPECT_EQ(replayed->last_sequence, 1u);
  EXPECT_EQ(replayed->segments.back().capacity, kMaximumSegmentCapacity);
}

TEST_F(LogWriterTest, EveryFrameSizeAroundASegmentsEndFits) {
  for (std::size_t bytes = 65536 - 100; bytes <= 65536; ++bytes) {
    SimEnv sim(1);
    TestLog log(&sim, "/", kSmall);
    ASSERT_TRUE(log.create().ok());
    ASSERT_TRUE(log.append(bytes).ok()) << bytes;
    ASSERT_TRUE(log.append(1).ok()) << bytes;
    log.drop();
    ASSERT_TRUE(log.replay().ok()) << bytes;
    ASSERT_EQ(log.replayed(), sequences(2)) << bytes;
  }
}

TEST_F(LogWriterTest, EverySizeBeforeABorderIsPaddedToOne) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  for (std::size_t bytes = 4096 - 70; bytes <= 4096; ++bytes) {
    ASSERT_TRUE(log.append(bytes).ok());
    ASSERT_TRUE(log.sync().ok());
    ASSERT_EQ(log.writer().durable(), log.writer().end());
  }
  log.drop();
  log.lose_ring();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(71));
}

TEST_F(LogWriterTest, ARingThatIsFullToTheLastByteStillTakesItsPadding) {
  for (std::size_t bytes = (16 << 10) - 90; bytes <= 16 << 10; ++bytes) {
    SimEnv sim(1);
    TestLog log(&sim, "/", kSmall);
    ASSERT_TRUE(log.create().ok());
    ASSERT_TRUE(log.append(bytes).ok());
    ASSERT_TRUE(log.sync().ok());
    log.drop();
    log.lose_ring();
    ASSERT_TRUE(log.replay().ok()) << bytes;
    ASSERT_EQ(log.replayed(), sequences(1)) << bytes;
  }
}

TEST_F(LogWriterTest, ThreadsShareSyncsAndEachFindsItsCommitDurable) {
  TestLog log(real_env(), folder_.path(), kWithSmallRing);
  ASSERT_TRUE(log.create().ok());
  LogWriter& writer = log.writer();
  std::mutex order;
  SequenceNumber sequence = 0;
  std::atomic<bool> stop{false};
  std::thread background([&] {
    while (!stop.load()) EXPECT_TRUE(writer.write_out(LogWriter::Reach::kStableStorage).ok());
  });
  std::thread files([&] {
    while (!stop.load()) {
      if (!writer.wants_files()) continue;
      EXPECT_TRUE(writer.make_files().ok());
      writer.rest();
    }
  });
  std::vector<std::thread> threads;
  for (int t = 0; t < 8; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < 50; ++i) {
        uint64_t end = 0;
        {
          const std::lock_guard lock(order);
          const TestCommit commit = make_commit(++sequence, static_cast<std::size_t>(t * 300));
          ASSERT_TRUE(writer.append(sequence, commit.operations, commit.digest, &end).ok());
        }
        ASSERT_TRUE(writer.sync(end).ok());
        EXPECT_GE(writer.durable(), end);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  stop.store(true);
  background.join();
  files.join();
  log.drop();
  log.lose_ring();
  std::size_t commits = 0;
  const Result<LogEnd> end = replay_log(*real_env(), log.folder(), 0, [&](const LogFrame& frame) {
    EXPECT_EQ(frame.sequence, ++commits);
    return Status();
  });
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_EQ(commits, 400u);
}

TEST_F(LogWriterTest, AReaderBesideARunningWriterSeesAnUnbrokenPrefix) {
  TestLog log(real_env(), folder_.path(), kWithSmallRing);
  ASSERT_TRUE(log.create().ok());
  std::atomic<SequenceNumber> appended{0};
  std::thread thread([&] {
    for (std::size_t i = 0; i < 600; ++i) {
      ASSERT_TRUE(log.append(i * 13 % 900).ok());
      if (i % 5 == 0) {
        ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
      }
      if (i % 20 == 7) log.writer().rest();
      if (i % 20 == 17) {
        ASSERT_TRUE(log.writer().make_files().ok());
      }
      appended.store(i + 1);
    }
  });
  SequenceNumber last = 0;
  while (last < 600) {
    const SequenceNumber before = appended.load();
    last = 0;
    const Result<LogEnd> end =
        replay_log(*real_env(), folder_.path(), 0, [&](const LogFrame& frame) {
          EXPECT_EQ(frame.sequence, ++last);
          return Status();
        });
    const bool read = end.ok() || end.status().is(StatusCode::kBusy);
    EXPECT_TRUE(read) << end.status().to_string();
    if (end.ok()) {
      EXPECT_GE(last, before);
    }
    if (!read) break;
  }
  thread.join();
}

// What he has of the log ends with the last segment that he has seen, and none is missing.
TEST_F(LogWriterTest, AReaderWhomAWriterLeavesBehindSeesThePrefix) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(200).ok());
  SequenceNumber last = 0;
  const Result<LogEnd> end = replay_log(*real_env(), folder_.path(), 0, [&](const LogFrame& frame) {
    for (int i = 0; last == 0 && i < 300; ++i) EXPECT_TRUE(log.append(200).ok());
    EXPECT_EQ(frame.sequence, ++last);
    return Status();
  });
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_GT(last, 100u);
  EXPECT_EQ(end->position, end->segments.back().end());
}

TEST_F(LogWriterTest, GoesOnOverManyIncarnations) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  for (std::size_t incarnation = 0; incarnation < 12; ++incarnation) {
    log.remove_leftovers = incarnation % 2 == 0;
    for (std::size_t i = 0; i < incarnation * 7 % 40; ++i) ASSERT_TRUE(log.append(i * 70).ok());
    if (incarnation % 3 == 0) {
      ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
    }
    const SequenceNumber last = log.last_sequence();
    const Status reopened = log.reopen();
    ASSERT_TRUE(reopened.ok()) << incarnation << ": " << reopened.to_string();
    ASSERT_EQ(log.replayed(), sequences(last));
  }
}

TEST_F(LogWriterTest, OnceClosedItTakesLittleMoreThanItsCommits) {
  TestLog log(real_env(), folder_.path(), kRoomy);
  ASSERT_TRUE(log.create().ok());
  for (int opening = 1; opening <= 5; ++opening) {
    ASSERT_TRUE(log.append(100).ok());
    ASSERT_TRUE(log.writer().make_files().ok());
    ASSERT_TRUE(log.close().ok());
    EXPECT_FALSE(std::filesystem::exists(log.folder() + "/" + kLogRingName));
    std::uintmax_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(log.folder())) {
      bytes += file.file_size();
    }
    // Of each: the header, the commit's block, and that of the padding behind it.
    EXPECT_EQ(bytes, 3 * kLogBlockBytes * static_cast<unsigned>(opening));
    ASSERT_TRUE(log.reopen().ok());
    EXPECT_EQ(log.replayed(), sequences(static_cast<SequenceNumber>(opening)));
    EXPECT_EQ(log.writer().statistics().segment_bytes,
              bytes + kLogBlockBytes + kRoomy.segment_bytes);
  }
}

TEST_F(LogWriterTest, WhatAKilledProcessLeftOfItsSegmentIsGivenBack) {
  TestLog log(real_env(), folder_.path(), kRoomy);
  ASSERT_TRUE(log.create().ok());
  for (SequenceNumber opening = 1; opening <= 5; ++opening) {
    ASSERT_TRUE(log.append(100 * opening).ok());
    log.drop();
    ASSERT_TRUE(log.reopen().ok());
    EXPECT_EQ(log.replayed(), sequences(opening));
    EXPECT_EQ(std::filesystem::file_size(log.segment(log.last_number() - 1)), 2 * kLogBlockBytes);
  }
}

TEST_F(LogWriterTest, ALogThatIsFullToItsSegmentsEndCanBeClosed) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  const TestCommit empty = make_commit(1, 0);
  ASSERT_TRUE(
      log.append(kSmall.segment_bytes - kFrameHeaderBytes - empty.operations.size() - 2).ok());
  ASSERT_EQ(log.writer().end(), kSmall.segment_bytes);
  ASSERT_TRUE(log.close().ok());
  ASSERT_TRUE(log.reopen().ok());
  EXPECT_EQ(log.replayed(), sequences(1));
}

TEST_F(LogWriterTest, ALogThatIsReleasedToItsSegmentsEndKeepsTheNextOne) {
  for (const bool closed : {false, true}) {
    const TemporaryFolder folder;
    TestLog log(real_env(), folder.path(), kWithShort);
    ASSERT_TRUE(log.create().ok());
    SequenceNumber last = 0;
    for (; log.writer().end() < kWithShort.segment_bytes; ++last) {
      ASSERT_TRUE(log.append(100).ok());
      ASSERT_TRUE(log.sync().ok());
    }
    ASSERT_EQ(log.writer().end(), kWithShort.segment_bytes);
    ASSERT_TRUE(log.writer().make_files().ok());
    const uint64_t from = log.writer().end();
    ASSERT_TRUE(log.writer().release(from).ok());
    log.writer().rest();
    if (closed) {
      ASSERT_TRUE(log.close().ok());
    } else {
      log.drop();
    }
    for (int opening = 0; opening < 3; ++opening) {
      const Status opened = log.reopen(from);
      ASSERT_TRUE(opened.ok()) << opened.to_string();
      ASSERT_TRUE(log.append(10).ok());
    }
    ASSERT_TRUE(log.close().ok());
    ASSERT_TRUE(log.replay(from).ok());
    EXPECT_EQ(log.replayed(), sequences(last + 3, last + 1));
  }
}

TEST_F(LogWriterTest, StartsAtTheNextBorderBehindTheGivenPosition) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create(10000).ok());
  EXPECT_EQ(log.writer().end(), 12288u);
}

TEST_F(LogWriterTest, AnUnusedPreparedSegmentDoesNotDisturbTheNextIncarnation) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.writer().make_files().ok());
  ASSERT_EQ(log.writer().statistics().segments, 3u);  // one in use, one made ahead, the reserve
  log.remove_leftovers = false;
  for (int i = 0; i < 3; ++i) {
    const Status reopened = log.reopen();
    ASSERT_TRUE(reopened.ok()) << reopened.to_string();
    ASSERT_TRUE(log.append(10).ok());
  }
  log.drop();
  const Result<LogEnd> end = log.replay();
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_EQ(log.replayed(), sequences(13));
  EXPECT_EQ(end->leftovers, (std::vector<uint64_t>{2, 3}));
}

TEST_F(LogWriterTest, ReleaseKeepsTwoSegmentsForReuseAndRemovesTheOthers) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.sync().ok());
  const uint64_t segments = log.writer().statistics().segments;
  ASSERT_GE(segments, 7u);
  ASSERT_TRUE(log.writer().release(log.end()).ok());
  const LogStatistics statistics = log.writer().statistics();
  EXPECT_LE(statistics.segments, 4u);
  uint64_t files = 0;
  for (const auto& entry : std::filesystem::directory_iterator(log.folder())) {
    files += entry.path().extension() == ".log" ? 1 : 0;
  }
  EXPECT_EQ(files, statistics.segments);
  EXPECT_EQ(statistics.segment_bytes,
            statistics.segments * (kLogBlockBytes + kSmall.segment_bytes));
}

// Each try copies as much as there is room for.
TEST_F(LogWriterTest, AFullArchiveIsTriedWithOneSegmentAtATime) {
  TestLog log(real_env(), folder_.path(), kSmall);
  std::size_t tries = 0;
  std::vector<std::string> archived;
  bool full = true;
  ASSERT_TRUE(log.create().ok());
  log.writer().set_archive([&](const std::string& path) {
    ++tries;
    if (full) return Status::no_space("full");
    archived.push_back(path);
    return Status();
  });
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.sync().ok());
  for (std::size_t release = 1; release <= 3; ++release) {
    EXPECT_TRUE(log.writer().release(log.end()).is(StatusCode::kNoSpace));
    EXPECT_EQ(tries, release);
  }
  full = false;
  ASSERT_TRUE(log.writer().release(log.end()).ok());
  EXPECT_GE(archived.size(), 5u);
  EXPECT_TRUE(std::is_sorted(archived.begin(), archived.end()));
}

TEST_F(LogWriterTest, ASegmentThatGetsItsSuccessorWhileOthersAreArchivedIsArchivedToo) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  std::size_t archived = 0;
  log.writer().set_archive([&](const std::string&) {
    ++archived;
    return log.writer().make_files();
  });
  while (log.writer().end() < 2 * kSmall.segment_bytes) {
    ASSERT_TRUE(log.append(100).ok());
    ASSERT_TRUE(log.sync().ok());
  }
  for (int release = 0; release < 2; ++release) {
    ASSERT_TRUE(log.writer().release(2 * kSmall.segment_bytes).ok());
  }
  EXPECT_EQ(archived, 2u);
}

TEST_F(LogWriterTest, AsManySpareSegmentsAsWantedAreKeptUntilTheyAreDropped) {
  LogOptions options = kSmall;
  options.spare_segments = 4;
  TestLog log(real_env(), folder_.path(), options);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.sync().ok());
  EXPECT_FALSE(log.writer().drop_spares());
  ASSERT_TRUE(log.writer().release(log.end()).ok());
  const uint64_t kept = log.writer().statistics().segments;
  EXPECT_TRUE(log.writer().drop_spares());
  EXPECT_EQ(log.writer().statistics().segments, kept - options.spare_segments);
  EXPECT_FALSE(log.writer().drop_spares());
  const uint64_t released = log.end();
  for (int i = 0; i < 50; ++i) ASSERT_TRUE(log.append(4000).ok());
  log.drop();
  ASSERT_TRUE(log.replay(released).ok());
  EXPECT_EQ(log.replayed().size(), 50u);
}

TEST_F(LogWriterTest, ASegmentMadeAheadIsDroppedAtRestAndMadeAgain) {
  TestLog log(real_env(), folder_.path(), kWithShort);
  ASSERT_TRUE(log.create().ok());
  ASSERT_TRUE(log.append(16'000).ok());
  EXPECT_TRUE(log.writer().wants_files());
  ASSERT_TRUE(log.writer().make_files().ok());
  EXPECT_FALSE(log.writer().wants_files());
  const uint64_t with_next = log.writer().statistics().segments;
  log.writer().rest();
  EXPECT_EQ(log.writer().statistics().segments, with_next - 1);
  log.writer().rest();  // there is none
  EXPECT_EQ(log.writer().statistics().segments, with_next - 1);
  for (int round = 0; round < 20; ++round) {
    for (int i = 0; i < 7; ++i) ASSERT_TRUE(log.append(4000).ok());
    ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kSegments).ok());
    ASSERT_TRUE(log.writer().make_files().ok());
    log.writer().rest();
    if (round % 5 != 4) continue;
    log.drop();
    ASSERT_TRUE(log.reopen().ok());
    ASSERT_EQ(log.replayed(), sequences(log.last_sequence()));
  }
}

TEST_F(LogWriterTest, TheRingIsSmallAtRestAndGrowsWithWhatIsWritten) {
  constexpr std::size_t kLarge = 256 << 10;
  constexpr std::size_t kSmallRing = 64 << 10;
  TestLog log(real_env(), folder_.path(),
              {.segment_bytes = 1 << 20, .ring_bytes = kLarge, .small_ring_bytes = kSmallRing});
  const auto ring_bytes = [&] {
    return std::filesystem::file_size(log.folder() + "/" + kLogRingName);
  };
  ASSERT_TRUE(log.create().ok());
  for (int round = 0; round < 4; ++round) {
    EXPECT_EQ(ring_bytes(), kLarge) << round;
    ASSERT_TRUE(log.append(1000).ok());
    log.writer().rest();
    EXPECT_EQ(ring_bytes(), kSmallRing) << round;
    ASSERT_TRUE(log.append(1000).ok());
    ASSERT_TRUE(log.writer().make_files().ok());
    EXPECT_EQ(ring_bytes(), kSmallRing) << round;
    if (round % 2 == 1) {
      log.drop();
      ASSERT_TRUE(log.reopen().ok());
      EXPECT_EQ(log.replayed(), sequences(log.last_sequence()));
      continue;
    }
    for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append(1000).ok());
    ASSERT_TRUE(log.writer().wants_files());
    ASSERT_TRUE(log.writer().make_files().ok());
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(1000).ok());
  }
  log.drop();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(log.last_sequence()));
}

TEST_F(LogWriterTest, TheFirstAppendBehindARestAsksForTheSegmentThatWasDropped) {
  TestLog log(real_env(), folder_.path(), kWithShort);
  ASSERT_TRUE(log.create().ok());
  int asked = 0;
  log.writer().set_listener([&](Need need) { asked += need == Need::kFiles ? 1 : 0; });
  ASSERT_TRUE(log.append(16'000).ok());
  ASSERT_TRUE(log.writer().make_files().ok());
  log.writer().rest();
  ASSERT_TRUE(log.append(1).ok());
  EXPECT_EQ(asked, 2);
}

TEST_F(LogWriterTest, ARingThatGrowsTakesOverWhatIsNotWrittenWhereverThatLies) {
  for (int before = 0; before < 70; before += 3) {
    SimEnv sim(1);
    ASSERT_TRUE(sim.create_folder("/log").ok());
    TestLog log(&sim, "/log", kWithSmallRing);
    ASSERT_TRUE(log.create().ok());
    for (int i = 0; i < before; ++i) ASSERT_TRUE(log.append(1000).ok());
    log.writer().rest();
    const uint64_t written = log.writer().written();
    for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append(1000).ok());
    ASSERT_TRUE(log.writer().make_files().ok());
    EXPECT_EQ(sim.contents("/log/log.ring").value().size(), kWithSmallRing.ring_bytes);
    EXPECT_EQ(log.writer().written(), written);
    ASSERT_TRUE(log.append(1000).ok());
    log.drop();
    ASSERT_TRUE(log.replay().ok());
    EXPECT_EQ(log.replayed(), sequences(log.last_sequence()));
  }
}

TEST_F(LogWriterTest, OnlyNearASegmentsEndAnAppendGivesWayToWhoeverMakesTheNext) {
  for (const bool is_near : {false, true}) {
    SimEnv sim(1);
    ASSERT_TRUE(sim.create_folder("/log").ok());
    TestLog log(&sim, "/log", kWithShort);
    ASSERT_TRUE(log.create().ok());
    uint64_t asked_ns = 0;
    log.writer().set_listener([&](Need) { asked_ns = sim.monotonic_ns(); });
    ASSERT_TRUE(log.append(is_near ? 40'000 : 10'000).ok());
    EXPECT_EQ(sim.monotonic_ns() - asked_ns >= 1'000'000, is_near);
  }
}

TEST_F(LogWriterTest, AnAppendThatMeetsAGrowingRingWritesNothingOut) {
  struct EnvWithSlowRename : SimEnv {
    EnvWithSlowRename() : SimEnv(1) {}
    Status rename(const std::string& from, const std::string& to) override {
      if (meanwhile) std::exchange(meanwhile, nullptr)();
      return SimEnv::rename(from, to);
    }
    std::function<void()> meanwhile;
  } sim;
  ASSERT_TRUE(sim.create_folder("/log").ok());
  TestLog log(&sim, "/log", kWithSmallRing);
  ASSERT_TRUE(log.create().ok());
  log.writer().rest();
  ASSERT_TRUE(log.append(3000).ok());
  std::thread other;
  sim.meanwhile = [&] {
    other = std::thread([&] { EXPECT_TRUE(log.append(10).ok()); });
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  };
  EXPECT_TRUE(log.writer().make_files().ok());
  other.join();
  EXPECT_EQ(log.writer().written(), 0u);
}

TEST_F(LogWriterTest, ARingThatHasNoRoomToGrowStaysSmall) {
  SimEnv sim(1);
  ASSERT_TRUE(sim.create_folder("/log").ok());
  TestLog log(&sim, "/log", kWithSmallRing);
  ASSERT_TRUE(log.create().ok());
  ASSERT_TRUE(log.append(10).ok());
  log.writer().rest();
  sim.set_capacity(sim.used_bytes());
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.writer().make_files().ok());
  const auto ring = sim.open_file("/log/log.ring", {});
  ASSERT_TRUE(ring.ok());
  EXPECT_EQ((*ring)->size().value(), kWithSmallRing.small_ring_bytes);
  log.drop();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(11));
}

// A few commits now and then are no reason to write 8 MiB of zeros each time.
TEST_F(LogWriterTest, WhatIsWrittenFirstGrowsWithWhatIsCommitted) {
  constexpr std::size_t kLong = 8 << 20;
  TestLog log(real_env(), folder_.path(),
              {.segment_bytes = kLong, .ring_bytes = 1 << 20, .prewrite = true});
  ASSERT_TRUE(log.create().ok());
  const auto append = [&](int commits) {
    for (int i = 0; i < commits; ++i) {
      ASSERT_TRUE(log.append(4000).ok());
      ASSERT_TRUE(log.writer().sync(log.writer().end()).ok());
      ASSERT_TRUE(log.writer().make_files().ok());
    }
  };
  append(40);
  const uint64_t bytes = log.writer().statistics().segment_bytes;
  EXPECT_LE(bytes, 2 * kShortLogSegmentBytes + kLogReserveBytes + 3 * kLogBlockBytes);
  for (int burst = 0; burst < 10; ++burst) {
    log.writer().rest();
    append(1);
    EXPECT_EQ(log.writer().statistics().segment_bytes, bytes) << burst;
  }
  append(3000);
  const Result<LogEnd> end = log.replay();
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_EQ(end->segments.back().capacity, 1024 * kLogBlockBytes);
  EXPECT_EQ(log.replayed(), sequences(3050));
}

TEST_F(LogWriterTest, ShortSegmentsOfSmallSyncedWritesAreUsedAgain) {
  TestLog log(real_env(), folder_.path(),
              {.segment_bytes = 16 << 20, .ring_bytes = 1 << 20, .prewrite = true});
  ASSERT_TRUE(log.create().ok());
  const auto append = [&](int commits) {
    for (int i = 0; i < commits; ++i) {
      ASSERT_TRUE(log.append(10).ok());
      ASSERT_TRUE(log.sync().ok());
      ASSERT_TRUE(log.writer().make_files().ok());
    }
  };
  append(3100);
  const uint64_t start = log.writer().end();
  ASSERT_TRUE(log.writer().release(start).ok());
  const uint64_t bytes = log.writer().statistics().segment_bytes;
  append(1100);
  EXPECT_EQ(log.writer().statistics().segment_bytes, bytes);
  log.drop();
  log.lose_ring();
  ASSERT_TRUE(log.replay(start).ok());
  EXPECT_EQ(log.replayed(), sequences(4200, 3101));
}

TEST_F(LogWriterTest, ALargeCommitLeavesASegmentWithoutWritingOutTheRing) {
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 1 << 20, .ring_bytes = 4 << 20});
  ASSERT_TRUE(log.create().ok());
  const uint64_t start = log.writer().written();
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(log.append(400'000).ok());
  EXPECT_EQ(log.writer().written(), start);
  log.drop();
  ASSERT_TRUE(log.reopen().ok());
  log.drop();
  log.lose_ring();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(5));
}

TEST_F(LogWriterTest, ASegmentIsBegunAheadOnlyForACommitThatWouldBeginIt) {
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 1 << 20, .ring_bytes = 4 << 20});
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(log.append(400'000).ok());
  EXPECT_EQ(log.writer().begin_segment_for(400'000), std::nullopt) << "the next one is not there";
  ASSERT_TRUE(log.writer().make_files().ok());
  EXPECT_EQ(log.writer().begin_segment_for(100'000), std::nullopt);
  EXPECT_EQ(log.writer().end(), log.end());
  EXPECT_EQ(log.writer().begin_segment_for(400'000), 1u << 20);
  ASSERT_TRUE(log.append(400'000).ok());
  log.drop();
  ASSERT_TRUE(log.replay().ok());
  EXPECT_EQ(log.replayed(), sequences(3));
  ASSERT_TRUE(log.replay(1 << 20).ok());
  EXPECT_EQ(log.replayed(), sequences(3, 3));
}

TEST_F(LogWriterTest, AHoleInFrontOfDurableCommitsIsDamage) {  // [LOG-5]
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 4 << 20, .ring_bytes = 1 << 20});
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(log.append(100'000).ok());
    ASSERT_TRUE(log.sync().ok());
  }
  log.drop();
  log.lose_ring();
  const std::string bytes = read_whole(log.segment(1));
  constexpr std::size_t kHole = 512 << 10;
  write_whole(log.segment(1), bytes.substr(0, kHole));
  const auto file = real_env()->open_file(log.segment(1), {.mode = OpenMode::kReadWrite}).value();
  ASSERT_TRUE(file->write(3 * kHole, bytes.substr(3 * kHole, kHole)).ok());
  ASSERT_TRUE(file->truncate(bytes.size()).ok());
  EXPECT_TRUE(log.replay().status().is(StatusCode::kCorruption));
}

TEST_F(LogWriterTest, AShortSegmentTakesThePlaceOfALongOneThatIsNotNeeded) {
  constexpr std::size_t kLong = 8 << 20;
  TestLog log(real_env(), folder_.path(), {.segment_bytes = kLong, .ring_bytes = 1 << 20});
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.writer().enter_short_segment().ok());
  EXPECT_EQ(log.writer().end(), kLong);
  EXPECT_EQ(log.writer().durable(), kLong);
  ASSERT_TRUE(log.writer().enter_short_segment().ok());  // it is short already
  EXPECT_EQ(log.writer().end(), kLong);
  // More than fits into it.
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(log.append(4000).ok());
  log.drop();
  const Result<LogEnd> end = log.replay();
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_EQ(log.replayed(), sequences(1100));
  ASSERT_GE(end->segments.size(), 2u);
  EXPECT_EQ(end->segments[1].capacity, kShortLogSegmentBytes);
  ASSERT_TRUE(log.reopen().ok());
}

TEST_F(LogWriterTest, TheFirstSegmentIsShortIfItIsWrittenFirst) {
  for (const bool prewrite : {false, true}) {
    const TemporaryFolder folder;
    TestLog log(real_env(), folder.path(),
                {.segment_bytes = 8 << 20, .ring_bytes = 1 << 20, .prewrite = prewrite});
    ASSERT_TRUE(log.create().ok());
    EXPECT_EQ(log.writer().statistics().segment_bytes,
              kLogBlockBytes + (prewrite ? kShortLogSegmentBytes : std::size_t{8} << 20));
    for (int i = 0; i < 1000; ++i) ASSERT_TRUE(log.append(4000).ok());
    log.drop();
    ASSERT_TRUE(log.replay().ok());
    EXPECT_EQ(log.replayed(), sequences(1000));
  }
}

TEST_F(LogWriterTest, WhatAShortSegmentReplacesIsGivenBack) {
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 8 << 20, .ring_bytes = 1 << 20});
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.writer().enter_short_segment().ok());
  const uint64_t from = log.writer().end();
  ASSERT_TRUE(log.writer().release(from).ok());
  log.writer().drop_spares();
  EXPECT_LE(log.writer().statistics().segment_bytes,
            kShortLogSegmentBytes + kLogReserveBytes + 2 * kLogBlockBytes);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append(100).ok());
  log.drop();
  ASSERT_TRUE(log.replay(from).ok());
  EXPECT_EQ(log.replayed(), sequences(310, 301));
}

TEST_F(LogWriterTest, ReleaseKeepsWhatIsNotWhollyBeforeThePosition) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(log.append(4000).ok());
  const uint64_t from = log.end();
  const SequenceNumber first = log.last_sequence() + 1;
  for (int i = 0; i < 70; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.writer().release(from).ok());
  log.drop();
  const Result<LogEnd> end = log.replay(from);
  ASSERT_TRUE(end.ok()) << end.status().to_string();
  EXPECT_EQ(log.replayed(), sequences(100, first));
  EXPECT_TRUE(log.replay(0).status().is(StatusCode::kCorruption));
}

TEST_F(LogWriterTest, ReusedSegmentsNeverBringBackOldFrames) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  uint64_t from = 0;
  SequenceNumber first = 1;
  for (int round = 0; round < 30; ++round) {
    for (int i = 0; i < 23; ++i) ASSERT_TRUE(log.append(4000).ok());
    ASSERT_TRUE(log.sync().ok());
    const SequenceNumber durable = log.last_sequence();
    const uint64_t end = log.end();
    if (round % 3 == 2) {
      ASSERT_TRUE(log.append(200).ok());
      log.drop();
      log.lose_ring();
      const Status reopened = log.reopen(from);
      ASSERT_TRUE(reopened.ok()) << reopened.to_string();
      ASSERT_EQ(log.replayed(), sequences(durable, first));
    }
    from = end;
    first = durable + 1;
    ASSERT_TRUE(log.writer().release(from).ok());
  }
  EXPECT_LE(log.writer().statistics().segments, 6u);
}

// --- Segments whose files others keep [LOG-13] ---

bool has_header(const std::string& path) {
  return read_whole(path).substr(0, kSegmentHeaderBytes) != std::string(kSegmentHeaderBytes, '\0');
}

TEST_F(LogWriterTest, ASharedSegmentIsNeverWrittenAgain) {  // [LOG-13]
  LogOptions options = kSmall;
  options.spare_segments = 100;
  TestLog log(real_env(), folder_.path(), options);
  ASSERT_TRUE(log.create().ok());
  const uint64_t from = log.end();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.sync().ok());
  const std::vector<SegmentInfo> segments = log.writer().segments_within(from, log.end());
  ASSERT_GE(segments.size(), 5u);
  std::map<std::string, std::string> kept;
  for (const SegmentInfo& info : segments) {
    if (info.number % 2 != 0) continue;
    const std::string path = folder_.path() + "/kept" + std::to_string(info.number);
    ASSERT_TRUE(log.writer().share(info.number, path).ok());
    kept[path] = read_whole(path);
    EXPECT_EQ(kept[path], read_whole(log.segment(info.number)));
  }
  ASSERT_TRUE(log.writer().release(log.end()).ok());
  for (const SegmentInfo& info : segments) {
    EXPECT_EQ(std::filesystem::exists(log.segment(info.number)), info.number % 2 != 0);
  }
  // Those that are spare now are used again.
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.sync().ok());
  for (const auto& [path, bytes] : kept) EXPECT_EQ(read_whole(path), bytes);
}

TEST_F(LogWriterTest, ASharedSegmentIsNotWrittenInTheNextIncarnationEither) {  // [LOG-13]
  LogOptions options = kSmall;
  options.spare_segments = 100;
  TestLog log(real_env(), folder_.path(), options);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.sync().ok());
  const uint64_t number = log.writer().segments_within(0, log.end()).at(2).number;
  const std::string path = folder_.path() + "/kept";
  ASSERT_TRUE(log.writer().share(number, path).ok());
  ASSERT_TRUE(log.reopen().ok());
  ASSERT_TRUE(log.writer().release(log.end()).ok());
  EXPECT_FALSE(std::filesystem::exists(log.segment(number)));
  EXPECT_TRUE(has_header(path));
}

TEST_F(LogWriterTest, SegmentsWithinAPartOfTheLogAreWhollyThere) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  EXPECT_TRUE(log.writer().segments_within(0, log.end()).empty());
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(log.append(4000).ok());
  const std::vector<SegmentInfo> all = log.writer().segments_within(0, log.end());
  ASSERT_EQ(all.size(), log.end() / kSmall.segment_bytes);
  ASSERT_GE(all.size(), 2u);
  EXPECT_EQ(log.writer().segments_within(1, log.end()).size(), all.size() - 1);
  EXPECT_EQ(log.writer().segments_within(0, all.back().end() - 1).size(), all.size() - 1);
  EXPECT_EQ(log.writer().segments_within(0, all.back().end()), all);
}

TEST_F(LogWriterTest, LongSegmentsAreTwiceAsLongAndNotKeptAsSpares) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  log.writer().use_long_segments(true);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(4000).ok());
  const std::vector<SegmentInfo> segments = log.writer().segments_within(0, log.end());
  ASSERT_GE(segments.size(), 3u);
  EXPECT_EQ(segments.front().capacity, kSmall.segment_bytes);  // the first was there before
  EXPECT_EQ(segments.back().capacity, 2 * kSmall.segment_bytes);
  ASSERT_TRUE(log.sync().ok());
  ASSERT_TRUE(log.writer().release(log.end()).ok());
  EXPECT_FALSE(std::filesystem::exists(log.segment(segments.back().number)));
  log.writer().use_long_segments(false);
  const uint64_t from = log.end();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(4000).ok());
  EXPECT_EQ(log.writer().segments_within(from, log.end()).back().capacity, kSmall.segment_bytes);
  log.drop();
  ASSERT_TRUE(log.replay(from).ok());
  EXPECT_EQ(log.replayed(), sequences(200, 101));
}

TEST_F(LogWriterTest, WhereLinksCanNotBeMadeSegmentsAreUsedAgain) {
  SimEnv sim(1);
  ASSERT_TRUE(sim.create_folder("/log").ok());
  LogOptions options = kSmall;
  options.spare_segments = 100;
  TestLog log(&sim, "/log", options);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.append(4000).ok());
  ASSERT_TRUE(log.sync().ok());
  const std::vector<SegmentInfo> segments = log.writer().segments_within(0, log.end());
  ASSERT_GE(segments.size(), 4u);
  sim.inject({.call = SimCall::kLink, .code = StatusCode::kIoError});
  const uint64_t links = sim.calls(SimCall::kLink);
  EXPECT_TRUE(log.writer().share(segments[0].number, "/log/a").is(StatusCode::kIoError));
  EXPECT_TRUE(log.writer().share(segments[1].number, "/log/b").is(StatusCode::kUnsupported));
  EXPECT_EQ(sim.calls(SimCall::kLink), links + 1);
  ASSERT_TRUE(log.writer().release(log.end()).ok());
  EXPECT_TRUE(sim.exists(log.segment(segments[1].number)).value());  // a spare
}

TEST_F(LogWriterTest, TellsWhereTheOperationsOfTheLastFrameBegin) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  for (const std::size_t bytes : {10, 4000, 20'000, 200'000, 30}) {  // larger than the ring, too
    ASSERT_TRUE(log.append(bytes).ok());
    const uint64_t at = log.writer().last_operations();
    ASSERT_TRUE(log.sync().ok());
    const std::string operations = make_commit(log.last_sequence(), bytes).operations;
    const auto listing = list_segments(*real_env(), log.folder());
    ASSERT_TRUE(listing.ok());
    std::string found;
    for (const SegmentInfo& info : listing->segments) {
      if (at < info.start || at >= info.end()) continue;
      found = read_whole(log.segment(info.number)).substr(info.offset_of(at), operations.size());
    }
    EXPECT_EQ(found, operations) << bytes;
  }
}

// Whoever makes the log durable in time hears of commits that are larger than the ring, too, and of
// what was appended while it went to a segment.
TEST_F(LogWriterTest, ListenerIsCalledForAllThatIsNotDurable) {
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 4 << 20, .ring_bytes = 64 << 10});
  ASSERT_TRUE(log.create().ok());
  int first = 0;
  log.writer().set_listener([&](Need need) { first += need == Need::kDurability ? 1 : 0; });
  ASSERT_TRUE(log.append(200 << 10).ok());
  EXPECT_EQ(first, 1);
  ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
  EXPECT_EQ(log.writer().durable(), log.writer().end());
  ASSERT_TRUE(log.append(100).ok());
  EXPECT_EQ(first, 2);
  ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kSegments).ok());
  ASSERT_TRUE(log.append(100).ok());
  EXPECT_EQ(first, 2) << "who has heard of the one before makes this one durable, too";
  ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
  EXPECT_EQ(log.writer().durable(), log.writer().end());
  ASSERT_TRUE(log.append(100).ok());
  EXPECT_EQ(first, 3);
}

TEST_F(LogWriterTest, ListenerIsCalledBehindACommitThatBecameDurableWithItsSegment) {
  TestLog log(real_env(), folder_.path(), kSmall);
  ASSERT_TRUE(log.create().ok());
  int first = 0;
  log.writer().set_listener([&](Need need) { first += need == Need::kDurability ? 1 : 0; });
  ASSERT_TRUE(log.append(100).ok());
  ASSERT_TRUE(log.append(2 * kSmall.segment_bytes).ok());
  ASSERT_EQ(log.writer().durable(), log.writer().end());
  ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
  ASSERT_EQ(first, 1);
  ASSERT_TRUE(log.append(100).ok());
  EXPECT_EQ(first, 2);
}

TEST_F(LogWriterTest, ListenerIsCalledOncePerTransitionAndOnceWhenMuchWaits) {
  TestLog log(real_env(), folder_.path(), kRoomy);
  ASSERT_TRUE(log.create().ok());
  int first = 0;
  int urgent = 0;
  log.writer().set_listener([&](Need need) {
    if (need != Need::kFiles) ++(need == Need::kRoom ? urgent : first);
  });
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(log.append(1000).ok());
  EXPECT_EQ(first, 1);
  EXPECT_EQ(urgent, 0);
  for (int i = 0; i < 400; ++i) ASSERT_TRUE(log.append(1000).ok());
  EXPECT_EQ(first, 1);
  EXPECT_EQ(urgent, 1);
  ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
  ASSERT_TRUE(log.append(1).ok());
  EXPECT_EQ(first, 2);
  EXPECT_EQ(urgent, 1);
}

TEST_F(LogWriterTest, ListenerHearsOfALargeRingBehindManyCommitsOrAQuarterOfIt) {
  TestLog log(real_env(), folder_.path(), {.segment_bytes = 16 << 20, .ring_bytes = 8 << 20});
  ASSERT_TRUE(log.create().ok());
  bool urgent = false;
  log.writer().set_listener([&](Need need) { urgent |= need == Need::kRoom; });
  const auto commits_until_told = [&](std::size_t bytes) {
    EXPECT_TRUE(log.writer().write_out(LogWriter::Reach::kSegments).ok());
    int commits = 0;
    for (urgent = false; !urgent && commits < 10'000; ++commits)
      EXPECT_TRUE(log.append(bytes).ok());
    return commits;
  };
  EXPECT_EQ(commits_until_told(500), 2048);
  EXPECT_EQ(commits_until_told(500), 2048);
  EXPECT_EQ(commits_until_told(64 << 10), 32);
}

// Also while the log is being written out, which may take long.
TEST_F(LogWriterTest, ListenerIsCalledOncePerSegmentForTheNextOne) {
  constexpr std::size_t kSegment = 64 << 10;
  TestLog log(real_env(), folder_.path(), {.segment_bytes = kSegment, .ring_bytes = 8 * kSegment});
  ASSERT_TRUE(log.create().ok());
  int files = 0;
  log.writer().set_listener([&](Need need) { files += need == Need::kFiles ? 1 : 0; });
  const uint64_t start = log.writer().end();
  const auto fill_to = [&](uint64_t bytes) {
    while (log.writer().end() < start + bytes) ASSERT_TRUE(log.append(100).ok());
  };
  fill_to(kSegment / 8 - 200);
  EXPECT_EQ(files, 0);
  fill_to(kSegment / 2);
  EXPECT_EQ(files, 1);
  ASSERT_TRUE(log.writer().make_files().ok());
  EXPECT_FALSE(log.writer().wants_files());
  fill_to(kSegment);
  EXPECT_EQ(files, 1);
  fill_to(kSegment + kSegment / 2);
  EXPECT_EQ(files, 2);
}

TEST_F(LogWriterTest, WritesNothingTwice) {
  TestLog log(real_env(), folder_.path(), kRoomy);
  ASSERT_TRUE(log.create().ok());
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(log.append(100).ok());
    ASSERT_TRUE(log.sync().ok());
    ASSERT_TRUE(log.sync().ok());
    ASSERT_TRUE(log.writer().write_out(LogWriter::Reach::kStableStorage).ok());
  }
  EXPECT_EQ(log.writer().statistics().bytes_written, log.writer().end());
  EXPECT_EQ(log.writer().statistics().syncs, 20u);
}

TEST_F(LogWriterTest, RingIsInTheBudgetAndOneOfAnotherSizeIsReplaced) {
  MemoryBudget budget(64 << 20);
  uint64_t number = 0;
  for (const std::size_t ring : {std::size_t{1} << 20, std::size_t{1} << 16}) {
    const LogOptions options{.segment_bytes = 64 << 10, .ring_bytes = ring, .prewrite = false};
    auto writer = LogWriter::create(
        *real_env(), folder_.path(), options, {0, 1}, [&] { return ++number; }, {}, &budget);
    ASSERT_TRUE(writer.ok()) << writer.status().to_string();
    EXPECT_EQ(budget.used(MemoryUse::kLog), ring);
    EXPECT_EQ(std::filesystem::file_size(folder_.path() + "/log.ring"), ring);
  }
  EXPECT_EQ(budget.used(), 0u);
}

}  // namespace
}  // namespace ashlar
