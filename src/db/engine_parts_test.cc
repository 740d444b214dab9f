// The engine's small parts: memory plan, pacer, clock, snapshots.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <bit>
#include <thread>
#include <vector>

#include "ashlar/options.h"
#include "base/limits.h"
#include "base/sharded_counter.h"
#include "db/memory/memory_plan.h"
#include "db/write/busy_readers.h"
#include "db/write/write_pacer.h"
#include "env/sim/sim_env.h"
#include "read/expiry_clock.h"
#include "read/snapshot_registry.h"

namespace ashlar {
namespace {

// --- MemoryPlan ----------------------------------------------------------------------------------

TEST(MemoryPlan, StaysWithinEveryBudget) {
  constexpr std::size_t kMiB = std::size_t{1} << 20;
  for (std::size_t budget = 16 * kMiB; budget <= std::size_t{64} << 30; budget += budget / 7 + 1) {
    const MemoryPlan plan(budget);
    const std::size_t memtables = plan.memtable_bytes * (kMaximumImmutableMemtables + 1);
    EXPECT_LE(memtables + plan.ring_bytes + plan.cache_bytes, budget) << budget;
    EXPECT_GE(plan.memtable_bytes, kMinimumMemtableBytes);
    EXPECT_LE(plan.memtable_bytes, kMaximumMemtableBytes);
    EXPECT_EQ(plan.memtable_bytes % kPageBytes, 0u);
    EXPECT_TRUE(std::has_single_bit(plan.ring_bytes)) << budget;
    EXPECT_GE(plan.ring_bytes, kMinimumLogRingBytes);
    EXPECT_LE(plan.ring_bytes, kMaximumLogRingBytes);
    EXPECT_GE(plan.segment_bytes, plan.ring_bytes) << budget;
    EXPECT_LE(plan.segment_bytes, kMaximumLogSegmentBytes);
    EXPECT_EQ(plan.segment_bytes % kPageBytes, 0u);
    // Settled databases keep that much of the log.
    EXPECT_LE(plan.ring_bytes + plan.segment_bytes + kLogReserveBytes, 28 * kMiB) << budget;
    EXPECT_GE(plan.table_bytes, kMinimumTableBytes);
    EXPECT_LT(plan.table_bytes, kMaximumTableBytes);
    EXPECT_EQ(plan.merge_buffer_bytes % kPageBytes, 0u);
    EXPECT_GT(plan.cache_bytes, budget / 4);
    EXPECT_LE(plan.minimum_page_cache_bytes, plan.cache_bytes);
    EXPECT_GE(plan.minimum_page_cache_bytes, kMiB);
    EXPECT_GE(plan.runs_before_distribution, kMinimumRunsBeforeDistribution);
    EXPECT_LE(plan.runs_before_distribution, kMaximumRunsBeforeDistribution);
  }
}

TEST(MemoryPlan, ImagesHaveWhatMemtablesLeaveUnlessFilesAreFarLarger) {
  constexpr std::size_t kMiB = std::size_t{1} << 20;
  const MemoryPlan plan(256 * kMiB);
  const auto for_images = [&](std::size_t mib_of_tables, std::size_t memtables,
                              std::size_t mib_of_values = 0) {
    const std::size_t of_memtables = memtables * plan.memtable_bytes;
    const std::size_t bytes =
        plan.bytes_for_images({mib_of_tables * kMiB, mib_of_values * kMiB}, of_memtables);
    EXPECT_EQ(bytes + plan.bytes_for_caches(bytes, of_memtables) + of_memtables,
              plan.bytes_for_files(0));
    return bytes / kMiB;
  };
  EXPECT_EQ(for_images(180, 1), 180u);
  EXPECT_EQ(for_images(180, 2), 180u);
  EXPECT_EQ(for_images(190, 2), 170u);
  EXPECT_EQ(for_images(220, 2), 152u);
  EXPECT_EQ(for_images(140, 4), 148u);
  EXPECT_EQ(for_images(180, 4), 120u);
  EXPECT_EQ(for_images(432, 1), 152u);
  EXPECT_EQ(for_images(433, 1), 120u);
  EXPECT_EQ(for_images(10, 1, 170), 180u);
  EXPECT_EQ(for_images(10, 1, 180), 170u);
  EXPECT_EQ(for_images(10, 1, 240), 120u);
  EXPECT_EQ(for_images(124, 1, 5000), 140u);
}

TEST(MemoryPlan, TakesSmallPartsOfASmallVolume) {
  constexpr uint64_t kMiB = uint64_t{1} << 20;
  const MemoryPlan large(std::size_t{256} << 20, 64 * 1024 * kMiB);
  const MemoryPlan unknown(std::size_t{256} << 20);
  EXPECT_EQ(large.memtable_bytes, unknown.memtable_bytes);
  EXPECT_EQ(large.ring_bytes, unknown.ring_bytes);
  EXPECT_EQ(large.ballast_bytes, 0u);
  for (const uint64_t volume : {6 * kMiB, 64 * kMiB, 300 * kMiB}) {
    const MemoryPlan plan(std::size_t{256} << 20, volume);
    EXPECT_TRUE(std::has_single_bit(plan.ring_bytes)) << volume;
    EXPECT_LE(plan.ring_bytes + plan.segment_bytes + plan.memtable_bytes, volume / 10) << volume;
    EXPECT_LE(plan.table_bytes, volume / 32) << volume;
    EXPECT_EQ(plan.segment_bytes % kPageBytes, 0u);
    EXPECT_TRUE(plan.ballast_bytes == 0 || plan.ballast_bytes >= plan.memtable_bytes) << volume;
    EXPECT_EQ(plan.ballast_bytes % kPageBytes, 0u);
  }
}

TEST(ChooseMemoryBudget, TakesAQuarterOfTheMemoryUnlessToldOtherwise) {
  constexpr std::size_t kMiB = std::size_t{1} << 20;
  EXPECT_EQ(choose_memory_budget({}, 8000 * kMiB), 2000 * kMiB);
  EXPECT_EQ(choose_memory_budget({}, 256 * kMiB), 64 * kMiB);
  EXPECT_EQ(choose_memory_budget(100 * kMiB, 8000 * kMiB), 100 * kMiB);
  EXPECT_EQ(choose_memory_budget(5000 * kMiB, 8000 * kMiB), 5000 * kMiB);
}

TEST(ChooseMemoryBudget, LeavesTheProgramAQuarter) {
  constexpr std::size_t kMiB = std::size_t{1} << 20;
  EXPECT_EQ(choose_memory_budget(4096 * kMiB, 512 * kMiB), 384 * kMiB);
  EXPECT_EQ(choose_memory_budget({}, 8 * kMiB), Options::kMinimumMemoryBudget);
}

TEST(ChooseMemoryBudget, IsAsWantedWhereMemoryIsUnknown) {
  constexpr std::size_t kMiB = std::size_t{1} << 20;
  EXPECT_EQ(choose_memory_budget({}, 0), 512 * kMiB);
  EXPECT_EQ(choose_memory_budget(64 * kMiB, 0), 64 * kMiB);
}

// --- WritePacer ----------------------------------------------------------------------------------

constexpr uint64_t kFlushSpeed = 100'000'000;

TEST(WritePacer, CostsNothingWithoutDebt) {
  SimEnv env(1);
  WritePacer pacer(env);
  pacer.set_debt(0, 0, kFlushSpeed);
  EXPECT_EQ(pacer.pace(std::size_t{1} << 30, 1, false), 0u);
  pacer.set_debt(kMaximumImmutableMemtables - 1, -1, kFlushSpeed);
  EXPECT_EQ(pacer.pace(std::size_t{1} << 30, 1, false), 0u);
  EXPECT_EQ(pacer.slept_us(), 0u);
}

TEST(WritePacer, SlowsWritersToALittleLessThanTheFlush) {
  SimEnv env(1);
  WritePacer pacer(env);
  pacer.set_debt(kMaximumImmutableMemtables, 0, kFlushSpeed);
  const uint64_t start = env.monotonic_ns();
  constexpr uint64_t kBytes = 10'000'000;
  uint64_t reported = 0;
  for (uint64_t written = 0; written < kBytes; written += 100) {
    reported += pacer.pace(100, 1, false);
  }
  const double seconds = static_cast<double>(env.monotonic_ns() - start) / 1e9;
  const double speed = kBytes / seconds;
  EXPECT_LT(speed, kFlushSpeed);
  EXPECT_GT(speed, kFlushSpeed * 0.85);
  EXPECT_EQ(pacer.slept_us(), reported);
}

TEST(WritePacer, TellsOnceASecondHowLongWritersHaveWaited) {
  SimEnv env(1);
  std::vector<uint64_t> told;
  WritePacer pacer(env, [&](uint64_t waited_us) { told.push_back(waited_us); });
  pacer.set_debt(kMaximumImmutableMemtables, 0, kFlushSpeed);
  const uint64_t start = env.monotonic_ns();
  while (env.monotonic_ns() - start < 2'500'000'000) pacer.pace(10'000, 1, false);
  ASSERT_EQ(told.size(), 3u);
  // The first sleep, and a second of them each time.
  EXPECT_LT(told[0], 10'000u);
  for (const std::size_t i : {1, 2}) EXPECT_NEAR(static_cast<double>(told[i]), 1e6, 1e4);
}

TEST(WritePacer, LetsSlowWritersBe) {
  SimEnv env(1);
  WritePacer pacer(env);
  pacer.set_debt(kMaximumImmutableMemtables, 0, kFlushSpeed);
  for (int i = 0; i < 1000; ++i) {
    EXPECT_EQ(pacer.pace(1000, 1, true), 0u);
    env.advance(std::chrono::milliseconds(1));
  }
}

TEST(WritePacer, SleepsInShortSlices) {
  SimEnv env(1);
  WritePacer pacer(env);
  pacer.set_debt(kMaximumImmutableMemtables, 0, kFlushSpeed);
  for (int i = 0; i < 100'000; ++i) {
    const uint64_t slept = pacer.pace(100, 1, false);
    ASSERT_TRUE(slept == 0 || (slept >= 2000 && slept < 2100)) << slept;
  }
  // Nor does one large write, or a flush that hardly moves, stop a writer for long.
  pacer.set_debt(kMaximumImmutableMemtables, 1000, 1);
  EXPECT_LE(pacer.pace(std::size_t{96} << 20, 1, false), 5000u);
}

TEST(WritePacer, SleepsLongerWhereThatMakesSleepsRare) {
  SimEnv env(1);
  WritePacer pacer(env);
  pacer.set_debt(kMaximumImmutableMemtables, 0, kFlushSpeed);
  for (uint64_t bytes = 50; bytes < 2000; bytes += 50) {
    int writes = 0;
    uint64_t slept = 0;
    for (; slept == 0; ++writes) slept = pacer.pace(bytes, 1, false);
    EXPECT_EQ(writes >= 1500, bytes <= 700) << bytes;
    EXPECT_LE(slept, writes >= 1500 ? 12'000u : 2100u) << bytes;
  }
}

TEST(WritePacer, SlowsMoreTheLessIsLeftOfTheLastMemtable) {
  SimEnv env(1);
  WritePacer pacer(env);
  const auto slept_ms = [&](int waiting_memtables, double free_share) {
    pacer.set_debt(waiting_memtables, 0, kFlushSpeed, free_share);
    uint64_t slept = 0;
    for (int i = 0; i < 10'000; ++i) slept += pacer.pace(1000, 1, false);
    return slept / 1000;
  };
  EXPECT_EQ(slept_ms(kMaximumImmutableMemtables - 1, 0), 0u);
  EXPECT_NEAR(slept_ms(kMaximumImmutableMemtables, 0.5), 110, 5);
  EXPECT_NEAR(slept_ms(kMaximumImmutableMemtables, 0.1), 4 * 110, 5);
  EXPECT_NEAR(slept_ms(kMaximumImmutableMemtables, 0), 32 * 110, 5);
}

TEST(WritePacer, SlowsMoreTheMoreRunsWait) {
  SimEnv env(1);
  WritePacer pacer(env);
  const auto slept_with = [&](int excess_runs) {
    pacer.set_debt(0, excess_runs, kFlushSpeed);
    uint64_t slept = 0;
    for (int i = 0; i < 10'000; ++i) slept += pacer.pace(1000, 1, false);
    return slept;
  };
  EXPECT_EQ(slept_with(0), 0u);
  const uint64_t few = slept_with(2);
  const uint64_t many = slept_with(20);
  EXPECT_GT(few, 0u);
  EXPECT_GT(many, 10 * few);
}

TEST(WritePacer, ForgetsTheDebtOnceItIsPaid) {
  SimEnv env(1);
  WritePacer pacer(env);
  pacer.set_debt(kMaximumImmutableMemtables, 0, 1000);
  pacer.pace(1000, 1, false);
  EXPECT_GT(pacer.pace(1000, 1, false), 0u);
  pacer.set_debt(0, 0, 1000);
  EXPECT_EQ(pacer.pace(1'000'000, 1, false), 0u);
}

TEST(WritePacer, ChargesForTheBackgroundWhereReadersWaitForProcessors) {
  SimEnv env(1);
  WritePacer pacer(env);
  const auto slept_for = [&](uint64_t bytes, uint64_t records) {
    uint64_t slept = 0;
    for (int i = 0; i < 100'000; ++i) slept += pacer.pace(bytes, records, true);
    return slept;
  };
  const uint64_t small = slept_for(150, 1);
  EXPECT_GT(small, 50'000u);  // microseconds, beside writes that take as long
  EXPECT_LT(small, 100'000u);
  EXPECT_GT(slept_for(1500, 10), 9 * small);
  EXPECT_LT(slept_for(1500, 1), 4 * small);
  EXPECT_EQ(pacer.pace(1'000'000, 1000, false), 0u);
}

// --- BusyReaders ---------------------------------------------------------------------------------

constexpr uint64_t kLook = 10'000'000;  // nanoseconds

class ABusyReader : public testing::Test {
 protected:
  // Gets of another thread, within the time of one look.
  void look(BusyReaders* readers, uint64_t gets, uint64_t ranges = 0) {
    std::thread([&] {
      gets_.add(gets);
      ranges_.add(ranges);
    }).join();
    now_ += kLook;
    readers->look(gets_, ranges_, now_);
  }

  ShardedCounter gets_;
  ShardedCounter ranges_;
  uint64_t now_ = kLook;
};

TEST_F(ABusyReader, LacksProcessorsBesideAWriter) {
  BusyReaders two(2);
  look(&two, 999);
  EXPECT_FALSE(two.lack_processors());
  look(&two, 1000);
  EXPECT_TRUE(two.lack_processors());
  look(&two, 0, 250);
  EXPECT_TRUE(two.lack_processors());
  look(&two, 0);
  EXPECT_FALSE(two.lack_processors());
}

TEST_F(ABusyReader, CanBeIgnored) {
  BusyReaders two(2);
  look(&two, 100'000);
  two.ignore();
  EXPECT_FALSE(two.lack_processors());
  look(&two, 100'000);
  EXPECT_FALSE(two.lack_processors());
}

TEST_F(ABusyReader, HasOneWhereThereAreMany) {
  BusyReaders four(4);
  look(&four, 100'000);
  EXPECT_FALSE(four.lack_processors());
}

TEST_F(ABusyReader, IsNotTheWriterItself) {
  BusyReaders two(2);
  gets_.add(100'000);
  two.look(gets_, ranges_, kLook);
  EXPECT_FALSE(two.lack_processors());
  std::thread([&] { EXPECT_TRUE(two.lack_processors()); }).join();
}

// --- ExpiryClock ---------------------------------------------------------------------------------

TEST(ExpiryClock, FollowsTheWallClockAndNeverGoesBack) {  // [TTL-1]
  SimEnv env(1);
  ExpiryClock clock(env);
  env.set_wall_clock_us(5'000'999);
  EXPECT_EQ(clock.now_ms(), 5000u);
  env.set_wall_clock_us(9'000'000);
  EXPECT_EQ(clock.now_ms(), 9000u);
  env.set_wall_clock_us(1'000'000);
  EXPECT_EQ(clock.now_ms(), 9000u);
  env.set_wall_clock_us(9'001'000);
  EXPECT_EQ(clock.now_ms(), 9001u);
}

TEST(ExpiryClock, NeverGoesBackForAnyOfManyThreads) {  // [TTL-1]
  SimEnv env(1);
  ExpiryClock clock(env);
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&, i] {
      uint64_t latest = 0;
      for (uint64_t j = 0; j < 20'000; ++j) {
        if (i == 0) env.set_wall_clock_us((j * 7919 % 100'000) * 1000);
        const uint64_t now = clock.now_ms();
        ASSERT_GE(now, latest);
        latest = now;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
}

// --- SnapshotRegistry ----------------------------------------------------------------------------

Statistics described(const SnapshotRegistry& registry, uint64_t now_ns) {
  Statistics statistics;
  registry.describe(now_ns, &statistics);
  return statistics;
}

TEST(SnapshotRegistry, KnowsWhatIsHeldUntilTheLastReleases) {  // [SNAP-1]
  SnapshotRegistry registry;
  EXPECT_EQ(registry.oldest(0), kMaximumSequence);
  EXPECT_TRUE(registry.sequences(0).empty());
  SnapshotRegistry::Hold first;
  SnapshotRegistry::Hold second;
  SnapshotRegistry::Hold third;
  registry.take(&first, 50, [] { return 1000; }, [] { return SequenceNumber{7}; });
  EXPECT_EQ(first.sequence, 7u);
  registry.take(&second, 100, [] { return 900; }, [] { return SequenceNumber{7}; });
  registry.take(&third, 200, [] { return 1100; }, [] { return SequenceNumber{9}; });
  EXPECT_EQ(registry.sequences(0), (std::vector<SequenceNumber>{7, 9}));
  EXPECT_EQ(registry.oldest_clock_ms(0), 900u);
  registry.release(&first);
  EXPECT_EQ(registry.oldest(0), 7u);
  registry.release(&second);
  EXPECT_EQ(registry.oldest(0), 9u);
  EXPECT_EQ(registry.sequences(0), (std::vector<SequenceNumber>{9}));
  registry.release(&third);
  EXPECT_EQ(registry.oldest(0), kMaximumSequence);
}

TEST(SnapshotRegistry, TellsSnapshotsFromTransactions) {
  constexpr uint64_t kMillisecond = 1'000'000;
  SnapshotRegistry registry;
  const std::string owner = "report";
  SnapshotRegistry::Hold snapshot;
  SnapshotRegistry::Hold transaction;
  transaction.owner = &owner;
  registry.take(&snapshot, 10 * kMillisecond, [] { return 0; }, [] { return SequenceNumber{7}; });
  registry.take(
      &transaction, 30 * kMillisecond, [] { return 0; }, [] { return SequenceNumber{8}; });
  const Statistics both = described(registry, 50 * kMillisecond);
  EXPECT_EQ(both.open_snapshots, 2u);
  EXPECT_EQ(both.oldest_snapshot_age_ms, 40u);
  EXPECT_EQ(both.open_transactions, 1u);
  EXPECT_EQ(both.oldest_transaction_age_ms, 20u);
  ASSERT_EQ(both.transactions.size(), 1u);
  EXPECT_EQ(both.transactions[0].owner, "report");
  EXPECT_EQ(both.transactions[0].age_ms, 20u);
  registry.release(&snapshot);
  EXPECT_EQ(described(registry, 50 * kMillisecond).oldest_snapshot_age_ms, 20u);
  registry.release(&transaction);
  EXPECT_EQ(described(registry, 50 * kMillisecond).open_snapshots, 0u);
  EXPECT_TRUE(described(registry, 50 * kMillisecond).transactions.empty());
}

// A thread may be registering something when another one forks.
TEST(SnapshotRegistry, AChildOfItsProcessTakesNoLock) {
  SnapshotRegistry registry;
  SnapshotRegistry::Hold before;
  registry.take(&before, 50, [] { return 900; }, [] { return SequenceNumber{7}; });
  SnapshotRegistry::Hold meanwhile;
  pid_t child = -1;
  registry.take(
      &meanwhile, 60, [] { return 950; },
      [&] {
        child = fork();
        if (child != 0) return SequenceNumber{8};
        alarm(20);
        registry.release(&before);
        SnapshotRegistry::Hold behind;
        registry.take(&behind, 70, [] { return 990; }, [] { return SequenceNumber{9}; });
        registry.release(&behind);
        _exit(behind.sequence == 9 ? 0 : 1);
      });
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0) << status;
  EXPECT_EQ(registry.sequences(0), (std::vector<SequenceNumber>{7, 8}));
}

TEST(SnapshotRegistry, AHoldWithAnEndHoldsNothingFromThenOn) {
  SnapshotRegistry registry;
  SnapshotRegistry::Hold mortal;
  mortal.ends_ns = 500;
  SnapshotRegistry::Hold other;
  registry.take(&mortal, 50, [] { return 900; }, [] { return SequenceNumber{7}; });
  registry.take(&other, 60, [] { return 1000; }, [] { return SequenceNumber{8}; });
  EXPECT_EQ(registry.sequences(499), (std::vector<SequenceNumber>{7, 8}));
  EXPECT_EQ(registry.oldest(499), 7u);
  EXPECT_EQ(registry.oldest_clock_ms(499), 900u);
  EXPECT_EQ(registry.sequences(500), (std::vector<SequenceNumber>{8}));
  EXPECT_EQ(registry.oldest(500), 8u);
  EXPECT_EQ(registry.oldest_clock_ms(500), 1000u);
  registry.release(&mortal);
  registry.release(&other);
}

// Whoever lists the snapshots after a sequence was read as the newest finds it there.
TEST(SnapshotRegistry, MissesNoSnapshotThatIsBeingTaken) {  // [SNAP-1]
  SnapshotRegistry registry;
  std::atomic<SequenceNumber> visible{1};
  std::atomic<SequenceNumber> taking{0};
  std::atomic<bool> done{false};
  std::thread taker([&] {
    for (uint64_t i = 0; i < 20'000; ++i) {
      SnapshotRegistry::Hold hold;
      registry.take(
          &hold, i, [&] { return i; },
          [&] {
            const SequenceNumber newest = visible.fetch_add(1);
            taking.store(newest);
            return newest;
          });
      taking.store(0);
      registry.release(&hold);
    }
    done = true;
  });
  while (!done) {
    const SequenceNumber seen = taking.load();
    const std::vector<SequenceNumber> held = registry.sequences(0);
    if (seen != 0 && taking.load() == seen) {
      ASSERT_EQ(held, std::vector<SequenceNumber>{seen});
    }
  }
  taker.join();
}

}  // namespace
}  // namespace ashlar
