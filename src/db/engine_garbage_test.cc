// Room on the disk comes back although nobody writes, where what is garbage is few entries, or lies
// beside what lives long.
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <thread>
#include <utility>

#include "ashlar/snapshot.h"
#include "base/limits.h"
#include "db/upkeep_test_support.h"

namespace ashlar {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

// Three huge values among many small ones, settled.
class FewLargeValues : public EngineUpkeep {
 protected:
  static constexpr int kLarge = 3;

  FewLargeValues() { options_.memory_budget = std::size_t{64} << 20; }

  static std::string large_key(int number) { return std::to_string(11'000 + 1000 * number) + "x"; }
  void set_large(uint64_t seed, seconds ttl = {}) {
    for (int i = 0; i < kLarge; ++i) {
      ASSERT_TRUE(engine_->set(large_key(i), noise(kHugeValueBytes, seed), {.ttl = ttl}).ok());
    }
  }
  void load(seconds ttl = {}) {
    engine_ = open();
    for (int i = 0; i < 20'000; ++i) set(*engine_, std::to_string(10'000 + i), noise(40, i));
    set_large(1, ttl);
    ASSERT_TRUE(engine_->compact().ok());
    let_pass(seconds(3));
    ASSERT_EQ(large_values_on_disk(), kLarge);
  }
  void delete_large() {
    for (int i = 0; i < kLarge; ++i) {
      const std::string key = large_key(i);
      Commit commit;
      commit.del(key);
      ASSERT_TRUE(engine_->write(&commit, {}).ok());
    }
  }
  void reopen() {
    engine_.reset();
    engine_ = open();
  }
  int large_values_on_disk() const {
    return static_cast<int>(engine_->statistics().value_file_bytes / kHugeValueBytes);
  }

  std::unique_ptr<Engine> engine_;
};

TEST_F(FewLargeValues, GoWhenTheyAreDeleted) {
  load();
  delete_large();
  let_pass(seconds(5));
  EXPECT_EQ(large_values_on_disk(), 0);
}

TEST_F(FewLargeValues, GoWhereTheirDeletionsAreReplayed) {
  load();
  delete_large();
  reopen();
  let_pass(seconds(5));
  EXPECT_EQ(large_values_on_disk(), 0);
}

TEST_F(FewLargeValues, GoWhereTheDatabaseWasClosedRightBehindAFlush) {
  load();
  delete_large();
  ASSERT_TRUE(engine_->flush().ok());
  reopen();
  let_pass(seconds(5));
  EXPECT_EQ(large_values_on_disk(), 0);
}

// A merge beside the snapshot would leave values and tombstones in the bottom, for long.
TEST_F(FewLargeValues, WaitForASnapshotThatSeesThem) {
  load();
  std::optional<Snapshot> snapshot(engine_->take_snapshot());
  delete_large();
  let_pass(seconds(5));
  EXPECT_EQ(large_values_on_disk(), kLarge);
  snapshot.reset();
  set(*engine_, "k", "v");
  let_pass(seconds(5));
  EXPECT_EQ(large_values_on_disk(), 0);
}

TEST_F(FewLargeValues, GoWhenTheyAreSetAgainAndFlushed) {
  load();
  set_large(2);
  ASSERT_TRUE(engine_->flush().ok());
  let_pass(seconds(5));
  EXPECT_EQ(large_values_on_disk(), kLarge);
}

TEST_F(FewLargeValues, GoWhenTheyHaveExpired) {
  load(seconds(30));
  let_pass(seconds(100));
  EXPECT_EQ(large_values_on_disk(), 0);
}

TEST_F(FewLargeValues, AreNoReasonToMergeWhereSmallOnesAreDeleted) {
  load();
  const uint64_t flushes = engine_->statistics().flushes;
  Commit commit;
  commit.del("10000");
  ASSERT_TRUE(engine_->write(&commit, {}).ok());
  let_pass(seconds(5));
  EXPECT_EQ(engine_->statistics().flushes, flushes);
}

// What has expired makes the bottom worth a look each time, and the new one would be marked again.
TEST_F(FewLargeValues, AreNoReasonToMergeWhileTheirDeletionsAreInTheMemtable) {
  load();
  ASSERT_TRUE(engine_->set("10001", "v", {.ttl = seconds(10)}).ok());
  ASSERT_TRUE(engine_->compact().ok());
  let_pass(seconds(20));
  const uint64_t merges = engine_->statistics().compactions;
  for (std::size_t i = 0; i < UnmarkedCommits::kOperations; ++i) delete_large();
  ASSERT_TRUE(engine_->wait_for_background().ok());
  EXPECT_EQ(engine_->statistics().compactions, merges);
}

TEST_F(FewLargeValues, GoWhereTheyAreMuchOfTheirPartitionAndLittleOfTheDatabase) {
  options_.memory_budget = std::size_t{256} << 20;
  load();
  const std::string value(1000, 'v');
  for (int i = 0; i < 80'000; ++i) set(*engine_, "z" + std::to_string(100'000 + i), value);
  ASSERT_TRUE(engine_->flush().ok());
  let_pass(seconds(5));
  delete_large();
  let_pass(seconds(5));
  EXPECT_EQ(large_values_on_disk(), 0);
}

// Keys that ascend, so that no later write has their table merged.
TEST_F(EngineUpkeep, WhatHasExpiredGoesAlthoughAFewBesideItLiveLong) {
  auto engine = open();
  for (int i = 0; i < 5000; ++i) {
    const seconds ttl = i % 100 == 0 ? hours(24 * 365) : seconds(30);
    ASSERT_TRUE(engine->set(std::to_string(10'000 + i), "value", {.ttl = ttl}).ok());
  }
  ASSERT_TRUE(engine->flush().ok());
  engine.reset();
  engine = open();
  let_pass(seconds(100));
  uint64_t entries = 0;
  for (const TierStatistics& tier : engine->statistics().tiers) entries += tier.entries;
  EXPECT_EQ(entries, 50u);
}

// Lets all other lanes do what is due when the next table is made.
class EnvWithSlowTable : public SimEnv {
 public:
  EnvWithSlowTable() : SimEnv(1) { record_history(false); }
  Result<std::unique_ptr<File>> open_file(const std::string& path,
                                          const FileOptions& options) override {
    if (is_slow && options.mode == OpenMode::kCreate && path.ends_with(".table") &&
        std::exchange(is_slow, nullptr)()) {
      std::thread([this] { run_background(); }).join();
      removed_since = 0;
    }
    return SimEnv::open_file(path, options);
  }
  Status remove(const std::string& path) override {
    if (removed_since && path.ends_with(".table")) ++*removed_since;
    return SimEnv::remove(path);
  }

  std::function<bool()> is_slow;     // is asked once
  std::optional<int> removed_since;  // tables
};

// Writers would wait for that, a third of a second behind a merge of large values.
TEST_F(EngineUpkeep, AFlushDoesNotRemoveWhatAMergeGaveUpMeanwhile) {
  EnvWithSlowTable env;
  options_.env = &env;
  bool has_merged = false;
  int overtaken = 0;
  options_.listener = [&](const Event& event) {
    if (event.kind == Event::Kind::kCompactionFinished) has_merged = true;
    if (event.kind != Event::Kind::kFlushFinished || !env.removed_since) return;
    EXPECT_EQ(*env.removed_since, 0);
    if (has_merged) ++overtaken;
  };
  const auto engine = open();
  for (int round = 0; round < 100; ++round) {
    has_merged = false;
    // Without runs a flush keeps merges waiting.
    env.is_slow = [&] { return engine->statistics().tiers.front().tables > 0; };
    env.removed_since.reset();
    fill(*engine, "key", 3);
  }
  EXPECT_GT(overtaken, 0);
}

}  // namespace
}  // namespace ashlar
