// What an engine does to look after itself, and the copies that are made of it: beside writers, and
// beside damage.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <future>
#include <random>
#include <thread>
#include <utility>

#include "base/limits.h"
#include "db/begun_commit.h"
#include "db/engine.h"
#include "db/upkeep_test_support.h"
#include "env/sim/sim_env.h"

namespace ashlar {
namespace {

using ::testing::HasSubstr;
using ::testing::SizeIs;

// --- The log -------------------------------------------------------------------------------------

TEST_F(EngineUpkeep, SmallCommitsThatWaitForTheDiskDoNotMakeTheLogLong) {
  options_.durability = Durability::kDisk;
  const auto engine = open();
  uint64_t most = 0;
  for (int i = 0; i < 9000; ++i) {
    set(*engine, std::to_string(i), "1");
    env_.run_background();
    most = std::max(most, engine->statistics().log_bytes);
  }
  const MemoryPlan plan(*options_.memory_budget);
  EXPECT_GT(engine->statistics().log_bytes_written, 2 * plan.memtable_log_bytes);
  // Behind a memtable's own log: half of the next, two spares, the reserve and the ballast.
  EXPECT_LT(most, 2 * plan.memtable_log_bytes);
  EXPECT_GT(engine->statistics().flushes, 1u);
}

TEST_F(EngineUpkeep, CommitsBehindOneThatFillsASegmentAreStillMadeDurableInTime) {
  options_.memory_budget = std::size_t{256} << 20;
  const auto engine = open();
  set(*engine, "first", "v");
  const std::string value(2 * MemoryPlan(*options_.memory_budget).segment_bytes, 'v');
  Commit large;
  large.set("large", value, 0, false);
  ASSERT_TRUE(engine->write(&large, {}).ok());
  let_pass(std::chrono::milliseconds(2 * kLogFlushMilliseconds));
  const uint64_t before = engine->statistics().log_bytes_written;
  set(*engine, "last", "v");
  let_pass(std::chrono::milliseconds(2 * kLogFlushMilliseconds));
  EXPECT_GT(engine->statistics().log_bytes_written, before);
}

// --- Writers that are faster than the flush ------------------------------------------------------

// Each look at the clock takes a while, so that flushes have a speed.
class EnvWithTime : public SimEnv {
 public:
  EnvWithTime() : SimEnv(1) { record_history(false); }
  uint64_t monotonic_ns() override {
    advance(std::chrono::milliseconds(1));
    return SimEnv::monotonic_ns();
  }
};

class OpenGate : public CommitGate {
 public:
  Status pass(const LatestState&, Commit*) override { return {}; }
};

// Transactions and whatever else looks before it writes: they would have to stop for a whole flush.
TEST_F(EngineUpkeep, WhoeverCommitsThroughAGateIsSlowedDownLikeOthers) {
  EnvWithTime env;
  options_.env = &env;
  const auto engine = open();
  fill(*engine, "k", 200);
  const std::string value = noise(900, 1);
  while (engine->statistics().memtables <= kMaximumImmutableMemtables) {
    Commit commit;
    commit.set("key", value, 0, false);
    ASSERT_TRUE(engine->write(&commit, {}).ok());
  }
  const uint64_t before = engine->statistics().write_slowdown_us;
  for (int i = 0; i < 400; ++i) {
    Commit commit;
    commit.set("key", value, 0, false);
    OpenGate gate;
    ASSERT_TRUE(engine->write_through(&gate, &commit, {}).ok());
  }
  EXPECT_GT(engine->statistics().write_slowdown_us, before);
}

// Notes what is stored, and lets every commit pass.
class LookingGate : public CommitGate {
 public:
  Status pass(const LatestState& latest, Commit*) override {
    FoundEntry found;
    const Status status = latest.find("key", &found);
    if (status.ok()) seen = found.value;
    return status;
  }
  std::string seen;
};

TEST_F(EngineUpkeep, WhoeverHadToWaitForRoomLooksAgainAtWhatOthersCommittedMeanwhile) {
  std::unique_ptr<Engine> engine;
  bool is_overtaken = false;
  options_.listener = [&](const Event& event) {
    if (event.kind != Event::Kind::kFlushFinished || std::exchange(is_overtaken, true)) return;
    set(*engine, "key", "of another");
  };
  engine = open();
  set(*engine, "key", "first");
  LookingGate gate;
  while (!is_overtaken) {
    Commit commit;
    const std::string value = noise(900, 1);
    commit.set("filling", value, 0, false);
    ASSERT_TRUE(engine->write_through(&gate, &commit, {}).ok());
  }
  EXPECT_EQ(gate.seen, "of another");
}

// --- Files ---------------------------------------------------------------------------------------

// Whoever asks for room finds it made, and whoever copies the folder copies nothing else.
TEST_F(EngineUpkeep, OnlyNeededTablesAreLeftWhenMergesHaveEnded) {
  const auto engine = open();
  const auto expect_only_needed = [&](int round) {
    const auto files = env_.files_below("db");
    const auto there = std::count_if(files.begin(), files.end(), [](const std::string& name) {
      return name.ends_with(".table");
    });
    std::size_t needed = 0;
    for (const TierStatistics& tier : engine->statistics().tiers) needed += tier.tables;
    EXPECT_EQ(there, needed) << round;
  };
  for (int round = 0; round < 20; ++round) {
    fill(*engine, "key", 300);
    ASSERT_TRUE(engine->compact().ok());
    expect_only_needed(round);
    fill(*engine, "key", 300);
    ASSERT_TRUE(engine->wait_for_background().ok());
    expect_only_needed(round);
  }
}

TEST_F(EngineUpkeep, CompactingDropsWhatASnapshotHadKept) {
  const auto engine = open();
  fill(*engine, "k", 500);
  {
    const Snapshot snapshot = engine->take_snapshot();
    Commit commit;
    commit.del_range("", "");
    ASSERT_TRUE(engine->write(&commit, {}).ok());
    ASSERT_TRUE(engine->compact().ok());
  }
  ASSERT_TRUE(engine->compact().ok());
  for (const TierStatistics& tier : engine->statistics().tiers) EXPECT_EQ(tier.entries, 0u);
}

TEST_F(EngineUpkeep, AnAbandonedCompactionGoesOnWithoutItsCaller) {
  const auto engine = open();
  fill(*engine, "k", 500);
  ASSERT_TRUE(engine->flush().ok());
  Commit commit;
  commit.del_range("", "");
  ASSERT_TRUE(engine->write(&commit, {}).ok());
  const std::atomic<bool> abandoned{true};
  EXPECT_TRUE(engine->compact(&abandoned).is(StatusCode::kAborted));
  ASSERT_TRUE(engine->wait_for_background().ok());
  for (const TierStatistics& tier : engine->statistics().tiers) EXPECT_EQ(tier.entries, 0u);
}

// The simulated system has no memory for a cache of files.
TEST_F(EngineUpkeep, ALogAllOfWhichIsInTablesIsShortWhileNobodyWrites) {
  options_.memory_budget = std::size_t{256} << 20;
  auto engine = open();
  for (int round = 0; round < 3; ++round) {
    const std::string key = "round" + std::to_string(round);
    fill(*engine, key, 3000);
    ASSERT_TRUE(engine->wait_for_background().ok());
    const uint64_t kept = kShortLogSegmentBytes + kLogReserveBytes + 2 * kPageBytes;
    EXPECT_LE(engine->statistics().log_bytes, kept) << round;
    set(*engine, key, "in the short segment");
    engine.reset();
    engine = open();
    const EpochGuard guard;
    FoundEntry found;
    ASSERT_TRUE(engine->find(key, nullptr, &found).ok());
    EXPECT_EQ(found.value, "in the short segment");
    ASSERT_TRUE(engine->find("round01000", nullptr, &found).ok());
    EXPECT_EQ(found.value, noise(900, 0));
  }
}

// Does something once, before the n-th file of the log is made from then on.
class EnvWithIncident : public SimEnv {
 public:
  EnvWithIncident() : SimEnv(1) { record_history(false); }
  Result<std::unique_ptr<File>> open_file(const std::string& path,
                                          const FileOptions& options) override {
    const bool makes_segment = options.mode == OpenMode::kCreate && path.ends_with(".log");
    if (makes_segment && files_before > 0 && --files_before == 0) incident();
    return SimEnv::open_file(path, options);
  }

  int files_before = 0;
  std::function<void()> incident;
};

// Tells when it has the commit lock.
class TellingGate : public CommitGate {
 public:
  Status pass(const LatestState&, Commit*) override {
    passed.set_value();
    return {};
  }
  std::promise<void> passed;
};

TEST_F(EngineUpkeep, NoCommitIsLostBesideALogThatIsMadeShort) {
  options_.memory_budget = std::size_t{256} << 20;
  for (int files = 1, left = 0; left == 0; ++files) {
    SCOPED_TRACE(files);
    EnvWithIncident env;
    options_.env = &env;
    const auto engine = open();
    fill(*engine, "k", 3000);
    std::thread writer;
    env.incident = [&] {
      TellingGate gate;
      std::future<void> passed = gate.passed.get_future();
      writer = std::thread([&engine, gate = std::move(gate)]() mutable {
        Commit commit;
        commit.set("meanwhile", "v", 0, false);
        EXPECT_TRUE(engine->write_through(&gate, &commit, {}).ok());
      });
      passed.wait();
    };
    env.files_before = files;
    ASSERT_TRUE(engine->wait_for_background().ok());
    left = env.files_before;
    if (!writer.joinable()) continue;
    writer.join();
    const EpochGuard guard;
    FoundEntry found;
    EXPECT_TRUE(engine->find("meanwhile", nullptr, &found).ok());
  }
}

// --- Flushes before their time -------------------------------------------------------------------

// Memtables are of 64 MiB here.
class EarlyFlushes : public EngineUpkeep {
 protected:
  EarlyFlushes() { options_.memory_budget = std::size_t{1} << 30; }
  // 600 bytes each, under keys from `first` on.
  void set_many(Engine& engine, int first, int count, int step = 1) {
    const std::string value(600, 'v');
    for (int i = 0; i < count; ++i) set(engine, std::to_string(first + i * step), value);
    env_.run_background();
  }
};

TEST_F(EarlyFlushes, WhatAscendsIsFlushedBeforeItsMemtableIsFull) {
  const auto engine = open();
  set_many(*engine, 100'000, 65'000);
  EXPECT_EQ(engine->statistics().flushes, 1u);
  set_many(*engine, 165'000, 60'000);
  EXPECT_EQ(engine->statistics().flushes, 2u);
  EXPECT_EQ(engine->statistics().compactions, 0u);
}

TEST_F(EarlyFlushes, WhatDescendsIsNot) {
  const auto engine = open();
  set_many(*engine, 200'000, 65'000, -1);
  EXPECT_EQ(engine->statistics().flushes, 0u);
}

TEST_F(EarlyFlushes, EndBehindOneThatLeftARun) {
  const auto engine = open();
  set(*engine, "2", "in between");
  set(*engine, "9", "behind");
  ASSERT_TRUE(engine->flush().ok());
  set_many(*engine, 160'000, 65'000);
  EXPECT_EQ(engine->statistics().flushes, 2u);
  set_many(*engine, 225'000, 65'000);
  EXPECT_EQ(engine->statistics().flushes, 2u);
}

// --- While nobody writes -------------------------------------------------------------------------

TEST_F(EngineUpkeep, WhatIsInMemtablesBelongsToWhatAnIdleDatabaseMerges) {
  options_.memory_budget = std::size_t{64} << 20;
  options_.compression = Compression::kNone;
  std::vector<std::string> jobs;
  options_.listener = [&](const Event& event) {
    if (event.kind == Event::Kind::kCompactionFinished) jobs.emplace_back(event.message);
    if (event.kind != Event::Kind::kFlushFinished) return;
    jobs.emplace_back("flush");
    // Enough for the database to be found idle while a memtable waits.
    if (jobs.size() == 2) let_pass(std::chrono::seconds(3));
  };
  const auto engine = open();
  constexpr uint64_t kKeys = 60'000;
  for (uint64_t i = 0; i < kKeys; ++i) {
    set(*engine, std::to_string(100'000 + i * 7919 % kKeys), std::string(200, 'v'));
  }
  let_pass(std::chrono::seconds(3));
  EXPECT_THAT(
      jobs, testing::ElementsAre("flush", "flush", "flush", "flush", "flush", "distribute 4 runs"));
}

// Before it has an index, each record may be of a new key, and those of counters are so small that
// the index would be full first.
TEST_F(EngineUpkeep, WhatFittedIntoAMemtableFitsIntoOneWhenItIsReplayed) {
  auto engine = open();
  int fitting = 0;
  const auto count = [&](int times) {
    set(*engine, std::to_string(times % 10), std::to_string(times % 1000));
  };
  for (; engine->statistics().flushes == 0; ++fitting) {
    count(fitting);
    env_.run_background();
  }
  ASSERT_TRUE(engine->flush().ok());
  const int counted = fitting / 100 * 98;
  for (int i = 0; i < counted; ++i) count(i);
  ASSERT_EQ(engine->statistics().memtable_entries, counted);
  const auto killed = env_.after_kill(1);  // closing would flush so few keys
  options_.env = killed.get();
  const auto replayed = open();
  EXPECT_EQ(replayed->statistics().memtable_entries, counted);
  const EpochGuard guard;
  FoundEntry found;
  ASSERT_TRUE(replayed->find("9", nullptr, &found).ok());
  EXPECT_EQ(found.value, std::to_string((counted / 10 * 10 - 1) % 1000));
}

// A table takes memory for marks with the first one.
TEST_F(EngineUpkeep, DeletionsMarkWhatTheyHideOnceThereAreSome) {
  const auto engine = open();
  fill(*engine, "key", 100);
  env_.run_background();
  const uint64_t before = engine->memory_budget().used(MemoryUse::kTable);
  for (std::size_t i = 0; i < UnmarkedCommits::kOperations; ++i) {
    EXPECT_EQ(engine->memory_budget().used(MemoryUse::kTable), before);
    const std::string key = "key" + std::to_string(1000 + i);
    Commit commit;
    commit.del(key);
    ASSERT_TRUE(engine->write(&commit, {}).ok());
  }
  EXPECT_GT(engine->memory_budget().used(MemoryUse::kTable), before);
}

// Whoever deletes everything may write nothing for a long time.
TEST_F(EngineUpkeep, RoomOfWhatWasDeletedComesBackAlthoughNobodyWrites) {
  std::vector<std::string> keys;
  for (int i = 0; i < 500; ++i) keys.push_back("key" + std::to_string(1000 + i));
  for (const bool range : {false, true}) {
    for (const bool reopens : {false, true}) {
      auto engine = open();
      for (std::size_t i = 0; i < keys.size(); ++i) set(*engine, keys[i], noise(4000, i));
      ASSERT_TRUE(engine->flush().ok());
      let_pass(std::chrono::milliseconds(5000));
      Commit commit;
      if (range) {
        commit.del_range("key", "kez");
      } else {
        for (const std::string& key : keys) commit.del(key);
      }
      ASSERT_TRUE(engine->write(&commit, {}).ok());
      if (reopens) {
        engine.reset();
        engine = open();
      }
      let_pass(std::chrono::milliseconds(5000));
      const Statistics statistics = engine->statistics();
      EXPECT_EQ(statistics.value_file_bytes, 0u) << range << reopens;
      EXPECT_LT(statistics.memtable_bytes, 100u) << range << reopens;
    }
  }
}

TEST_F(EngineUpkeep, WhoWaitsForMergesFindsNothingLeftInTheMemtable) {
  const auto engine = open();
  for (int round = 0; round < 3; ++round) fill(*engine, "key", 100);
  set(*engine, "one more", "v");
  ASSERT_TRUE(engine->wait_for_background().ok());
  const Statistics statistics = engine->statistics();
  EXPECT_EQ(statistics.tiers[0].entries, 0u);  // runs
  EXPECT_EQ(statistics.tiers[1].entries + statistics.tiers[2].entries, 101u);
}

// --- What ranges pay for -------------------------------------------------------------------------

class ScannedMemtable : public EngineUpkeep {
 protected:
  static constexpr int kKeys = 60'000;

  ScannedMemtable() {
    options_.memory_budget = std::size_t{1} << 30;
    options_.compression = Compression::kNone;
    engine_ = open();
    set_each(1);
    EXPECT_TRUE(engine_->flush().ok());
    EXPECT_TRUE(engine_->wait_for_background().ok());
  }
  void set_each(int step) {
    for (int i = 0; i < kKeys; i += step) {
      set(*engine_, std::to_string(100'000 + i), std::string(200, 'v'));
    }
  }
  // Where every other key has been set anew, each walk changes some 60,000 times between memtable
  // and table.
  void walk(int times) {
    for (; times > 0; --times) {
      int count = 0;
      for (const auto cursor = engine_->new_cursor({}, nullptr); cursor->valid(); cursor->next()) {
        ++count;
      }
      EXPECT_EQ(count, kKeys);
    }
    env_.run_background();
  }
  uint64_t flushes() const { return engine_->statistics().flushes; }
  uint64_t merges() const { return engine_->statistics().compactions; }

  std::unique_ptr<Engine> engine_;
};

TEST_F(ScannedMemtable, IsPutInOrderWithTheTablesOnceRangesHavePaidForThat) {
  set_each(2);
  const uint64_t flushes_before = flushes();
  const uint64_t merges_before = merges();
  walk(1);
  EXPECT_EQ(flushes(), flushes_before);
  walk(1);
  EXPECT_EQ(flushes(), flushes_before + 1);
  EXPECT_GT(merges(), merges_before);
  const uint64_t merges_behind = merges();
  walk(4);
  EXPECT_EQ(flushes(), flushes_before + 1);
  EXPECT_EQ(merges(), merges_behind);
}

TEST_F(ScannedMemtable, OfASmallDatabaseIsPutInOrderWithFewerEntries) {
  set_each(8);
  const uint64_t before = flushes();
  walk(6);
  EXPECT_EQ(flushes(), before);
  walk(1);
  EXPECT_EQ(flushes(), before + 1);
  set_each(60);
  walk(60);
  EXPECT_EQ(flushes(), before + 1);
}

// Ranges pass at once what it hides in the tables. Its room is given back when nobody writes.
TEST_F(ScannedMemtable, ThatDeletesARangeIsMergedWithWhatItDeletesOnceTheDatabaseIsIdle) {
  Commit commit;
  commit.del_range("1", "2");
  ASSERT_TRUE(engine_->write(&commit, {}).ok());
  const uint64_t flushes_before = flushes();
  for (const bool reverse : {false, true}) {
    EXPECT_FALSE(engine_->new_cursor({.reverse = reverse}, nullptr)->valid());
    env_.run_background();
  }
  EXPECT_EQ(flushes(), flushes_before);
  for (int second = 0; second < 10; ++second) {
    env_.advance(std::chrono::seconds(1));
    env_.run_background();
  }
  uint64_t entries = 0;
  for (const TierStatistics& tier : engine_->statistics().tiers) entries += tier.entries;
  EXPECT_EQ(entries, 0u);
}

// Jobs by random names, each of which is done soon after it came: few are there at a time.
TEST_F(ScannedMemtable, IsMergedOnceListsOfAFewKeysHavePassedManyThatWereDeleted) {
  const uint64_t before = flushes();
  for (uint64_t job = 0; job < 40'000; ++job) {
    const std::string name = "job" + std::to_string(job * 0x9e3779b97f4a7c15u >> 20);
    set(*engine_, name, "v");
    Commit done;
    done.del(name);
    const bool stays = job % 4'000 == 0;
    ASSERT_TRUE(stays || engine_->write(&done, {}).ok());
  }
  const auto list = [&] {
    int count = 0;
    for (const auto cursor = engine_->new_cursor({.from = "job"}, nullptr); cursor->valid();
         cursor->next()) {
      ++count;
    }
    EXPECT_EQ(count, 10);
    env_.run_background();
  };
  for (int i = 0; i < 20 && flushes() == before; ++i) list();
  EXPECT_GT(flushes(), before);
}

TEST_F(ScannedMemtable, AnotherTimeTheyPayForWhatTheLastOneTook) {
  set_each(2);
  walk(2);
  const uint64_t before = flushes();
  set_each(2);
  walk(2);
  EXPECT_EQ(flushes(), before);
  walk(2);
  EXPECT_EQ(flushes(), before + 1);
}

TEST_F(ScannedMemtable, TheyDoNotPayForWhatSomebodyWaitedFor) {
  set_each(2);
  walk(2);
  set_each(2);
  ASSERT_TRUE(engine_->flush().ok());
  ASSERT_TRUE(engine_->wait_for_background().ok());
  const uint64_t before = flushes();
  set_each(2);
  walk(2);
  EXPECT_EQ(flushes(), before + 1);
}

TEST_F(ScannedMemtable, IsLeftAloneWhenNothingOfItCanBecomeDurable) {
  std::vector<std::string> errors;
  options_.logger = [&](LogLevel level, std::string_view message) {
    if (level == LogLevel::kError) errors.emplace_back(message);
  };
  engine_.reset();
  engine_ = open();
  set_each(2);
  env_.inject({.call = SimCall::kWrite, .lasting = true, .path_part = ".log"});
  env_.inject({.call = SimCall::kSync, .lasting = true, .path_part = ".log"});
  EXPECT_FALSE(engine_->set("k", "v", {.durability = Durability::kDisk, .ttl = {}}).ok());
  env_.run_background();
  errors.clear();
  walk(4);
  let_pass(std::chrono::seconds(5));
  EXPECT_THAT(errors, testing::IsEmpty());
  env_.clear_faults();
}

TEST_F(EngineUpkeep, AFewExpiredEntriesDoNotKeepAnIdleDatabaseAwake) {
  const auto engine = open();
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(engine->set("b" + std::to_string(i), "v", {.ttl = std::chrono::seconds(2)}).ok());
  }
  fill(*engine, "a", 1000);
  ASSERT_TRUE(engine->wait_for_background().ok());
  let_pass(std::chrono::seconds(10));
  std::size_t tasks = 0;
  for (int second = 0; second < 50; ++second) {
    env_.advance(std::chrono::seconds(1));
    tasks += env_.run_background();
  }
  EXPECT_LT(tasks, 10u);
}

TEST_F(EngineUpkeep, AMergeThatIsGivenUpBecauseTheLogFailedIsNoSuccess) {
  const auto engine = open();
  set(*engine, "large", noise(5000, 1));  // compressed by a merge of its own
  fill(*engine, "a", 20);
  fill(*engine, "b", 20);
  bool has_failed = false;
  engine->submit_maintenance([&] {
    has_failed = true;
    env_.inject({.call = SimCall::kWrite, .lasting = true, .path_part = ".log"});
    env_.inject({.call = SimCall::kSync, .lasting = true, .path_part = ".log"});
    EXPECT_FALSE(engine->set("k", "v", {.durability = Durability::kDisk, .ttl = {}}).ok());
  });
  Status compacted;
  while (!has_failed) compacted = engine->compact();  // the seed decides when that task runs
  EXPECT_FALSE(compacted.ok());
}

// --- Scrubbing -----------------------------------------------------------------------------------

TEST_F(EngineUpkeep, ScrubberFindsNothingToReadInAnEmptyDatabase) {
  options_.scrub_bytes_per_second = uint64_t{1} << 20;
  const auto engine = open();
  for (int hour = 0; hour < 3; ++hour) {
    env_.advance(std::chrono::hours(1));
    env_.run_background();
  }
  EXPECT_EQ(engine->statistics().scrub_bytes_read, 0u);
}

TEST_F(EngineUpkeep, ScrubberDoesNotTakeALackOfDescriptorsForDamage) {
  options_.scrub_bytes_per_second = uint64_t{16} << 20;
  auto engine = open();
  set(*engine, "large", noise(5000, 1));
  fill(*engine, "a", 20);
  ASSERT_TRUE(engine->compact().ok());
  engine.reset();
  engine = open();
  env_.inject({.call = SimCall::kOpen, .lasting = true, .code = StatusCode::kBusy});
  scrub_once(*engine);
  env_.clear_faults();
  EXPECT_THAT(told_, testing::IsEmpty());
}

TEST_F(EngineUpkeep, ScrubberGoesOnWhereFilesWereMergedAway) {
  options_.scrub_bytes_per_second = uint64_t{1} << 20;
  for (const std::chrono::milliseconds before :
       {std::chrono::milliseconds(20), std::chrono::milliseconds(300),
        std::chrono::milliseconds(700), std::chrono::milliseconds(1500)}) {
    ASSERT_TRUE(told_.empty());
    auto engine = open();
    fill(*engine, "a", 1200);
    fill(*engine, "b", 1200);
    set(*engine, "huge", noise(3 * kHugeValueBytes, 1));
    set(*engine, "huger", noise(4 * kHugeValueBytes, 2));
    ASSERT_TRUE(engine->compact().ok());
    engine.reset();
    engine = open();
    let_pass(before);
    set(*engine, "huge", "small");
    set(*engine, "huger", "small");
    fill(*engine, "a", 1200);
    ASSERT_TRUE(engine->compact().ok());
    let_pass(std::chrono::seconds(30));
    EXPECT_EQ(engine->statistics().scrub_passes, 1u);
    EXPECT_EQ(engine->statistics().scrub_problems, 0u);
  }
}

TEST_F(EngineUpkeep, ScrubberTellsOfEachDamagedPlace) {
  for (const Compression compression : {Compression::kNone, Compression::kLz4}) {
    options_.compression = compression;
    options_.scrub_bytes_per_second = 0;
    std::unique_ptr<Engine> engine = open();
    fill(*engine, "a", 600);
    set(*engine, "huge", noise(2 * kHugeValueBytes, 1));
    ASSERT_TRUE(engine->compact().ok());
    engine.reset();
    told_.clear();
    ASSERT_TRUE(env_.flip_bit(file_with(".table"), (kPageBytes + 1000) * 8).ok());
    ASSERT_TRUE(env_.flip_bit(file_with(".values"), (kPageBytes + 70'000) * 8).ok());
    options_.scrub_bytes_per_second = uint64_t{1} << 20;
    engine = open();
    scrub_once(*engine);
    EXPECT_GE(engine->statistics().scrub_problems, 2u);
    EXPECT_THAT(told_, testing::Contains(HasSubstr(".table: offset 4096")));
    EXPECT_THAT(told_, testing::Contains(HasSubstr(".values: ")));
    engine.reset();
    for (const std::string& file : env_.files_below("db")) ASSERT_TRUE(env_.erase(file).ok());
  }
}

TEST_F(EngineUpkeep, ScrubberLetsAFlushGoFirstButNotForEver) {
  options_.scrub_bytes_per_second = uint64_t{4} << 20;
  const auto engine = open();
  fill(*engine, "a", 100);
  ASSERT_TRUE(engine->compact().ok());
  let_pass(std::chrono::seconds(5));
  set(*engine, "late", "v");
  env_.inject({.call = SimCall::kWrite, .lasting = true, .path_part = ".table"});
  EXPECT_TRUE(engine->flush().is(StatusCode::kIoError));
  const uint64_t before = engine->statistics().scrub_bytes_read;
  // Once an hour a pass begins.
  env_.advance(std::chrono::hours(1));
  env_.run_background();
  let_pass(std::chrono::seconds(20));
  EXPECT_EQ(engine->statistics().scrub_bytes_read, before);
  let_pass(std::chrono::seconds(60));
  EXPECT_GT(engine->statistics().scrub_bytes_read, before);
  env_.clear_faults();
  let_pass(std::chrono::seconds(5));
  EXPECT_TRUE(engine->flush().ok());
}

// --- Failures ------------------------------------------------------------------------------------

// Whoever asks again must not leave one more series of attempts behind.
TEST_F(EngineUpkeep, WhatFailsIsTriedOnceEachHalfSecondHoweverManyAskedForIt) {
  const auto engine = open();
  set(*engine, "k", "v");
  env_.inject({.call = SimCall::kWrite, .lasting = true, .path_part = ".table"});
  for (int i = 0; i < 20; ++i) {
    EXPECT_TRUE(engine->flush().is(StatusCode::kIoError));
    let_pass(std::chrono::milliseconds(20));
  }
  const uint64_t before = env_.calls(SimCall::kWrite);
  let_pass(std::chrono::seconds(10));
  const uint64_t tried = env_.calls(SimCall::kWrite) - before;
  EXPECT_GE(tried, 10u);
  EXPECT_LE(tried, 60u);
  env_.clear_faults();
  let_pass(std::chrono::seconds(1));
  EXPECT_EQ(engine->statistics().flushes, 1u);
}

TEST_F(EngineUpkeep, WhatAFailedLogNeverShowedIsNotFlushedAgainAndAgain) {
  int errors = 0;
  options_.logger = [&](LogLevel level, std::string_view) { errors += level == LogLevel::kError; };
  options_.log_archive = "archive";
  const auto engine = open();
  set(*engine, "k", "v");
  env_.inject({.call = SimCall::kWrite, .lasting = true, .path_part = ".log"});
  EXPECT_FALSE(engine->flush().ok());
  let_pass(std::chrono::seconds(2));
  errors = 0;
  let_pass(std::chrono::seconds(10));
  EXPECT_EQ(errors, 0);
}

// --- Damage --------------------------------------------------------------------------------------

TEST_F(EngineUpkeep, WhatIsDamagedIsLeftOutOfMergesAndTheRestGoesOn) {
  options_.compression = Compression::kNone;
  const auto key = [](int i) { return "k" + std::to_string(100'000 + i); };
  constexpr int kKeys = 30'000;
  const auto write_all = [&](Engine& engine, uint64_t round) {
    for (int i = 0; i < kKeys; ++i) {
      set(engine, key(i), noise(900, static_cast<uint64_t>(i) + round * kKeys));
      if (i % 100 == 0) env_.run_background();
    }
  };
  std::unique_ptr<Engine> engine = open();
  write_all(*engine, 0);
  ASSERT_TRUE(engine->compact().ok());
  ASSERT_GE(engine->statistics().partitions, 2u);
  engine.reset();
  const std::string damaged = file_with(".table");
  constexpr uint64_t kBit = (kPageBytes + 1000) * 8;
  ASSERT_TRUE(env_.flip_bit(damaged, kBit).ok());

  engine = open();
  told_.clear();
  for (uint64_t round = 1; round <= 3; ++round) write_all(*engine, round);
  const Status waited = engine->wait_for_background();
  EXPECT_TRUE(waited.is(StatusCode::kCorruption)) << waited.to_string();
  EXPECT_THAT(std::string(waited.message()), HasSubstr(damaged));
  EXPECT_THAT(told_, SizeIs(testing::Le(2u)));
  const Statistics statistics = engine->statistics();
  EXPECT_EQ(statistics.tiers[0].tables, 0u);  // no runs are left
  EXPECT_EQ(statistics.write_slowdown_us, 0u);
  for (int i = 0; i < kKeys; i += 97) {
    FoundEntry found;
    ASSERT_TRUE(engine->find(key(i), nullptr, &found).ok()) << i;
    ASSERT_EQ(found.value, noise(900, static_cast<uint64_t>(i) + 3 * kKeys));
  }
  EXPECT_TRUE(engine->compact().is(StatusCode::kCorruption));
  // The device had a bad moment.
  ASSERT_TRUE(env_.flip_bit(damaged, kBit).ok());
  env_.advance(std::chrono::hours(1));
  env_.run_background();
  const Status later = engine->wait_for_background();
  EXPECT_TRUE(later.ok()) << later.to_string();
  EXPECT_EQ(engine->statistics().tiers[1].tables, 0u);
}

// --- Verifying -----------------------------------------------------------------------------------

TEST_F(EngineUpkeep, VerificationCanBeStopped) {
  const auto engine = open();
  fill(*engine, "a", 100);
  VerifyFindings findings;
  int asked = 0;
  const Status status = engine->verify(
      [&](uint64_t done, uint64_t total) {
        EXPECT_LE(done, total);
        ++asked;
        return false;
      },
      &findings);
  EXPECT_TRUE(status.is(StatusCode::kAborted)) << status.to_string();
  EXPECT_EQ(asked, 1);
}

TEST_F(EngineUpkeep, DamagedLogIsAFindingBesideTheOthers) {
  options_.durability = Durability::kDisk;
  const auto engine = open();
  for (int i = 0; i < 50; ++i) set(*engine, "k" + std::to_string(i), noise(500, 1));
  const std::string segment = file_with(".log");
  ASSERT_TRUE(env_.flip_bit(segment, (2 * kPageBytes + 100) * 8).ok());
  ASSERT_TRUE(env_.flip_bit(file_with("log.ring"), (kPageBytes + 100) * 8).ok());
  VerifyFindings findings;
  ASSERT_TRUE(engine->verify({}, &findings).ok());
  ASSERT_THAT(findings.problems, SizeIs(1));
  EXPECT_THAT(findings.problems.front(), HasSubstr(segment));
}

// Closing the database removes the ring, which had the only sound copy.
TEST_F(EngineUpkeep, DamagedLogIsAFindingAlsoWhereTheRingHasIt) {
  env_.set_capacity(uint64_t{1} << 30);  // on a nearly full disk the ring has its usual size
  options_.durability = Durability::kDisk;
  const auto engine = open();
  for (int i = 0; i < 50; ++i) set(*engine, "k" + std::to_string(i), noise(500, 1));
  ASSERT_TRUE(env_.flip_bit(file_with(".log"), (2 * kPageBytes + 100) * 8).ok());
  VerifyFindings findings;
  ASSERT_TRUE(engine->verify({}, &findings).ok());
  ASSERT_THAT(findings.problems, SizeIs(1));
  EXPECT_THAT(findings.problems.front(), HasSubstr("the log is damaged at position"));
  VerifyFindings of_reader;
  ASSERT_TRUE(open_for_reading()->verify({}, &of_reader).ok());
  EXPECT_EQ(of_reader.problems, findings.problems);
  EXPECT_GT(of_reader.bytes, 50u * 500);
  ASSERT_TRUE(engine->flush().ok());
  findings = {};
  ASSERT_TRUE(engine->verify({}, &findings).ok());
  EXPECT_THAT(findings.problems, testing::IsEmpty());
}

TEST_F(EngineUpkeep, WhatNamesTheFilesIsVerifiedToo) {
  const auto engine = open();
  fill(*engine, "a", 100);
  fill(*engine, "b", 100);
  std::string manifest;
  for (const std::string& file : env_.files_below("db")) {
    if (file.find("MANIFEST") != std::string::npos) manifest = file;
  }
  const uint64_t last_byte = env_.contents(manifest).value().size() - 1;
  for (const auto& [file, byte] :
       {std::pair<std::string, uint64_t>{"db/CURRENT", 3}, {manifest, 20}, {manifest, last_byte}}) {
    SCOPED_TRACE(file + " " + std::to_string(byte));
    ASSERT_TRUE(env_.flip_bit(file, byte * 8).ok());
    VerifyFindings findings;
    ASSERT_TRUE(engine->verify({}, &findings).ok());
    EXPECT_THAT(findings.problems, SizeIs(1));
    ASSERT_TRUE(env_.flip_bit(file, byte * 8).ok());
  }
}

// --- Copies --------------------------------------------------------------------------------------

TEST_F(EngineUpkeep, CopiesMadeAtOnceKeepTheLogUntilTheLastHasIt) {
  EnvWithIncident env;
  options_.env = &env;
  const auto engine = open();
  fill(*engine, "a", 100);
  for (int i = 0; i < 600; ++i) set(*engine, "late" + std::to_string(i), noise(900, 1));
  ASSERT_TRUE(env.create_folder("copy").ok());
  env.incident = [&] {
    EXPECT_TRUE(engine->checkpoint("inner").ok());
    // Segments of the log would be wiped, used again and removed.
    for (int round = 0; round < 8; ++round) fill(*engine, "b", 1000);
  };
  env.files_before = 1;  // the log of the copy
  CheckpointInfo info;
  const Status made = engine->write_checkpoint(
      "copy",
      [&](const CheckpointFile& file) { return env.link(file.source, "copy/" + file.name); },
      &info);
  ASSERT_TRUE(made.ok()) << made.to_string();
  EXPECT_EQ(env.files_before, 0);
  EXPECT_EQ(info.last_sequence, 700u);
  for (const char* path : {"copy", "inner"}) {
    const auto copy = Engine::open(path, options_).value();
    const EpochGuard guard;
    FoundEntry found;
    EXPECT_TRUE(copy->find("late599", nullptr, &found).ok()) << path;
    EXPECT_TRUE(copy->find("a1050", nullptr, &found).ok()) << path;
    EXPECT_TRUE(copy->find("b1050", nullptr, &found).is(StatusCode::kNotFound)) << path;
  }
}

TEST_F(EngineUpkeep, LogDoesNotWaitForTheFilesOfACopy) {
  const auto engine = open();
  fill(*engine, "a", 100);
  ASSERT_TRUE(env_.create_folder("copy").ok());
  CheckpointInfo info;
  uint64_t most = 0;
  const Status made = engine->write_checkpoint(
      "copy",
      [&](const CheckpointFile&) -> Status {
        for (int round = 0; round < 40; ++round) {
          fill(*engine, "b", 1000);
          most = std::max(most, engine->statistics().log_bytes);
        }
        return {};
      },
      &info);
  ASSERT_TRUE(made.ok()) << made.to_string();
  EXPECT_GT(engine->statistics().log_bytes_written, 36'000'000u);
  EXPECT_LT(most, 15'000'000u);
}

TEST_F(EngineUpkeep, ReaderWhoseFilesWereMergedAwayCopiesWhatItHasOpen) {
  const auto engine = open();
  fill(*engine, "a", 100);
  const auto reader = open_for_reading();
  fill(*engine, "b", 100);
  ASSERT_TRUE(engine->compact().ok());
  let_pass(std::chrono::seconds(10));
  const Status made = reader->checkpoint("copy");
  ASSERT_TRUE(made.ok()) << made.to_string();
  const auto copy = Engine::open("copy", options_).value();
  const EpochGuard guard;
  FoundEntry found;
  EXPECT_TRUE(copy->find("a1099", nullptr, &found).ok());
  EXPECT_TRUE(copy->find("b1000", nullptr, &found).is(StatusCode::kNotFound));
}

TEST_F(EngineUpkeep, ReaderWhoseLogWasGivenUpIsTooLateForACopy) {
  const auto engine = open();
  set(*engine, "first", "v");
  ASSERT_TRUE(engine->sync().ok());
  const auto reader = open_for_reading();
  for (int i = 0; i < 40; ++i) fill(*engine, "a", 1000);
  let_pass(std::chrono::seconds(10));
  const Status late = reader->checkpoint("copy");
  EXPECT_TRUE(late.is(StatusCode::kBusy)) << late.to_string();
  EXPECT_FALSE(env_.exists("copy").value());
}

// --- A reader ------------------------------------------------------------------------------------

TEST_F(EngineUpkeep, ReaderWhoseWorkFailsBeginsNoManifest) {
  fill(*open(), "a", 20);
  const std::vector<std::string> files = env_.files_below("db");
  int errors = 0;
  options_.logger = [&](LogLevel level, std::string_view) { errors += level == LogLevel::kError; };
  const auto reader = open_for_reading();
  env_.inject({.call = SimCall::kRead, .lasting = true, .path_part = ".table"});
  env_.run_background();
  ASSERT_GT(errors, 0);
  EXPECT_EQ(env_.files_below("db"), files);
}

TEST_F(EngineUpkeep, ReaderWritesNothingAndSaysSo) {
  {
    const auto engine = open();
    fill(*engine, "a", 100);
    set(*engine, "late", "v");
  }
  const auto files = env_.files_below("db");
  const auto reader = open_for_reading();
  EXPECT_TRUE(reader->set("k", "v", {}).is(StatusCode::kReadOnly));
  EXPECT_TRUE(reader->flush().is(StatusCode::kReadOnly));
  EXPECT_TRUE(reader->sync().is(StatusCode::kReadOnly));
  EXPECT_TRUE(reader->compact().is(StatusCode::kReadOnly));
  EXPECT_TRUE(reader->wait_for_background().is(StatusCode::kReadOnly));
  const Statistics statistics = reader->statistics();
  EXPECT_FALSE(statistics.writable);
  const auto segments =
      std::ranges::count_if(files, [](const std::string& file) { return file.ends_with(".log"); });
  EXPECT_EQ(statistics.log_segments, static_cast<uint64_t>(segments));
  EXPECT_GT(statistics.log_bytes, 0u);
  EXPECT_EQ(statistics.memtable_entries, 1u);
  EXPECT_EQ(reader->estimate_entries("", "").value(), 101u);
  EXPECT_EQ(reader->estimate_entries("b", "").value(), 1u);
  EXPECT_EQ(reader->estimate_entries("", "A").value(), 0u);
  VerifyFindings findings;
  EXPECT_TRUE(reader->verify({}, &findings).ok());
  EXPECT_EQ(findings.entries, 101u);
  EXPECT_EQ(env_.files_below("db"), files);
}

TEST_F(EngineUpkeep, AReaderIsOutdatedOnceSomebodyHasCommitted) {  // [RO-2]
  auto writer = open();
  set(*writer, "k", "0");
  auto reader = open_for_reading();
  EXPECT_FALSE(reader->is_outdated());
  EXPECT_FALSE(writer->is_outdated());
  std::mt19937_64 random(7);
  int commits = 0;
  for (int i = 0; i < 500; ++i) {
    SCOPED_TRACE(i);
    bool committed = false;
    switch (random() % 8) {
      case 0:
        ASSERT_TRUE(writer->flush().ok());
        break;
      case 1:
        writer.reset();
        writer = open();
        break;
      case 2:
        env_.run_background();
        break;
      case 3:
        let_pass(std::chrono::milliseconds(100));
        break;
      default:
        committed = random() % 2 == 0;
        if (committed) set(*writer, "k", noise(random() % 2000, random()));
        if (committed) set(*writer, "k", std::to_string(++commits));
    }
    const bool outdated = reader->is_outdated();
    ASSERT_TRUE(outdated || !committed);
    if (outdated) reader = open_for_reading();
    ASSERT_EQ(reader->find_pinned("k", nullptr)->view(), std::to_string(commits));
  }
}

TEST_F(EngineUpkeep, AReaderIsNotOutdatedWhereNobodyWrites) {
  for (const bool closed : {false, true}) {
    auto writer = open();
    set(*writer, "k", "v");
    let_pass(std::chrono::milliseconds(5000));
    if (closed) writer.reset();
    const auto reader = open_for_reading();
    let_pass(std::chrono::milliseconds(5000));
    EXPECT_FALSE(reader->is_outdated()) << closed;
  }
}

TEST_F(EngineUpkeep, AReaderOfADatabaseThatWasReplacedIsOutdated) {
  set(*open(), "k", "1");
  const auto reader = open_for_reading();
  for (const std::string& file : env_.files_below("db")) ASSERT_TRUE(env_.erase(file).ok());
  EXPECT_TRUE(reader->is_outdated());
  set(*open(), "k", "2");
  EXPECT_TRUE(reader->is_outdated());
}

// Nothing else names its file.
TEST_F(EngineUpkeep, AHugeValueThatOnlyTheLogPointsToOutlivesAnIdleDatabase) {
  const std::string huge(kHugeValueBytes, 'h');
  set(*open(), "huge", huge);
  const auto engine = open();
  let_pass(std::chrono::seconds(5));
  const EpochGuard guard;
  FoundEntry found;
  ASSERT_TRUE(engine->find("huge", nullptr, &found).ok());
  EXPECT_EQ(found.value, huge);
}

TEST_F(EngineUpkeep, CommitOfOtherRulesIsAConflictAndItsValueFileGoes) {
  const auto engine = open();
  engine->set_write_rules(3);
  EXPECT_TRUE(engine->set("k", noise(kHugeValueBytes, 1), {}).is(StatusCode::kConflict));
  EXPECT_TRUE(engine->set("k", "v", {}, 3).ok());
  const std::string huge = noise(kHugeValueBytes, 1);
  {
    BegunCommit begun(*engine, 3);
    ASSERT_TRUE(engine->add_set("other", huge, 0, &*begun).ok());
  }
  EXPECT_EQ(engine->statistics().value_files, 0u);
  ASSERT_TRUE(engine->compact().ok());
  let_pass(std::chrono::seconds(10));
  const EpochGuard guard;
  FoundEntry found;
  EXPECT_TRUE(engine->find("k", nullptr, &found).ok());
  EXPECT_TRUE(engine->find("other", nullptr, &found).is(StatusCode::kNotFound));
}

// Whoever tries again and again would fill the disk.
TEST_F(EngineUpkeep, AHugeValueThatTheArchiveRefusesLeavesNoFile) {
  options_.log_archive = "/archive";
  const auto engine = open();
  const auto value_files = [&] {
    const auto files = env_.files_below("db");
    return std::count_if(files.begin(), files.end(),
                         [](const std::string& file) { return file.ends_with(".values"); });
  };
  env_.inject({.call = SimCall::kSyncFolder,
               .lasting = true,
               .code = StatusCode::kNoSpace,
               .path_part = "archive"});
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(engine->set("huge", noise(kHugeValueBytes, 1), {}).is(StatusCode::kNoSpace));
  }
  EXPECT_EQ(value_files(), 0);
  env_.clear_faults();
  set(*engine, "huge", noise(kHugeValueBytes, 1));
  EXPECT_EQ(value_files(), 1);
}

// One key that expires in a year is no reason to merge what writers leave once a minute.
TEST_F(EngineUpkeep, AFewEntriesThatExpireDoNotKeepWritersBusyWithMerges) {
  const auto engine = open();
  fill(*engine, "a", 4000);
  ASSERT_TRUE(engine->set("b", "v", {.ttl = std::chrono::hours(24 * 365)}).ok());
  ASSERT_TRUE(engine->compact().ok());
  fill(*engine, "a", 100);
  const uint64_t merged = engine->statistics().compaction_bytes_written;
  for (int second = 0; second < 200; ++second) {
    set(*engine, "c", std::to_string(second));  // never idle
    let_pass(std::chrono::seconds(1));
  }
  EXPECT_EQ(engine->statistics().compaction_bytes_written, merged);
}

// Lets a thread run to its end when the next value file is made.
class EnvWithLateWriter : public SimEnv {
 public:
  EnvWithLateWriter() : SimEnv(1) { record_history(false); }
  Result<std::unique_ptr<File>> open_file(const std::string& path,
                                          const FileOptions& options) override {
    if (writer && options.mode == OpenMode::kCreate && path.ends_with(".values")) {
      std::thread(std::exchange(writer, nullptr)).join();
    }
    return SimEnv::open_file(path, options);
  }

  std::function<void()> writer;
};

TEST_F(EngineUpkeep, ValuesAreOrderedLaterIfWritersComeBackMeanwhile) {
  constexpr uint64_t kCount = 4000;
  constexpr std::size_t kBytes = 2000;
  const auto key_of = [](uint64_t i) { return std::to_string(i * 7919 % kCount); };
  EnvWithLateWriter env;
  options_.env = &env;
  std::vector<uint64_t> ordered;
  options_.listener = [&](const Event& event) {
    if (event.message == "order values") ordered.push_back(event.bytes_read);
  };
  const auto engine = open();
  for (uint64_t i = 0; i < kCount; ++i) set(*engine, key_of(i), noise(kBytes, i));
  ASSERT_TRUE(engine->flush().ok());
  env.writer = [&] {
    const int runs = MemoryPlan(*options_.memory_budget).runs_before_distribution;
    for (int run = 0; run < runs; ++run) fill(*engine, "1x", 1);
  };
  ASSERT_TRUE(engine->wait_for_background().ok());
  ASSERT_EQ(ordered.size(), 2u);
  EXPECT_LT(ordered[0], kCount * kBytes / 10);
  EXPECT_GT(ordered[1], kCount * kBytes / 10 * 9);
  for (uint64_t i = 0; i < kCount; ++i) {
    const EpochGuard guard;
    FoundEntry found;
    ASSERT_TRUE(engine->find(key_of(i), nullptr, &found).ok());
    ASSERT_EQ(found.value, noise(kBytes, i));
  }
}

}  // namespace
}  // namespace ashlar
