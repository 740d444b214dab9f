// Most keys come behind all others, as those of logs and time series do, and a few are set or
// deleted further back. Flushes settle the first kind and make runs of the second.
#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "ashlar/database.h"
#include "ashlar/repair.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/layered_database.h"
#include "support/power_loss.h"
#include "support/random.h"
#include "support/temporary_folder.h"

namespace ashlar::moving_keys_test {
namespace {

constexpr uint64_t kRowsOfAMemtable = 4000;  // about
constexpr uint64_t kFirstNumber = 1'000'000;

std::string key_of(uint64_t row) {
  return std::to_string(kFirstNumber + row);
}

// What the commit of a row does: it sets the row, and now and then sets or deletes an earlier one.
template <typename Set, typename Delete>
void changes_of(uint64_t row, const Set& set, const Delete& del) {
  const std::string value = std::string(200, 'v') + std::to_string(row);
  set(key_of(row), value);
  Random random(row);
  if (row == 0 || !random.one_in(100)) return;
  const std::string earlier = key_of(random.below(row));
  if (random.one_in(2)) return set(earlier, value);
  del(earlier);
}

void commit_row(Database& database, uint64_t row) {
  Batch batch;
  changes_of(
      row, [&](const auto& key, const auto& value) { batch.set(key, value); },
      [&](const auto& key) { batch.del(key); });
  ASSERT_OK(database.write(batch));
}

// How many rows the database has, which must be as their commits left it.
uint64_t expect_first_rows(const Contents& found) {
  const uint64_t rows = found.empty() ? 0 : std::stoull(found.rbegin()->first) - kFirstNumber + 1;
  Contents expected;
  for (uint64_t row = 0; row < rows; ++row) {
    changes_of(
        row, [&](const auto& key, const auto& value) { expected[key] = value; },
        [&](const auto& key) { expected.erase(key); });
  }
  EXPECT_TRUE(found == expected) << rows << " rows";
  return rows;
}

Options small_options(Env* env) {
  Options options;
  options.env = env;
  options.memory_budget = Options::kMinimumMemoryBudget;
  options.durability = Durability::kProcess;
  options.compression = Compression::kNone;
  options.scrub_bytes_per_second = 0;
  return options;
}

class MovingKeys : public testing::Test {
 protected:
  MovingKeys() {
    sim_.record_history(false);
    database_ = Database::open("/db", small_options(&sim_)).value();
  }

  void append(uint64_t memtables) {
    for (uint64_t i = 0; i < memtables * kRowsOfAMemtable; ++i) {
      commit_row(*database_, rows_++);
      sim_.run_background();
    }
  }
  uint64_t fragments() const {
    for (const TierStatistics& tier : database_->statistics().tiers) {
      if (tier.name == "fragments") return tier.tables;
    }
    return 0;
  }

  SimEnv sim_{test_seed()};
  std::unique_ptr<Database> database_;
  uint64_t rows_ = 0;
};

TEST_F(MovingKeys, AreWrittenToTablesOnceWhileTheyComeAndAtMostOnceMoreAtRest) {
  append(12);
  const Statistics busy = database_->statistics();
  EXPECT_GT(fragments(), 0u);
  EXPECT_LT(busy.compaction_bytes_written, busy.flush_bytes_written / 20);
  ASSERT_OK(database_->flush());
  ASSERT_OK(database_->wait_for_background());
  const Statistics idle = database_->statistics();
  EXPECT_GT(idle.compaction_bytes_written, idle.flush_bytes_written / 2);
  EXPECT_LE(idle.compaction_bytes_written, idle.flush_bytes_written);
  EXPECT_EQ(expect_first_rows(contents_of(*database_)), rows_);
}

TEST_F(MovingKeys, WhatTheySavedIsNotSpentOnLaterChanges) {
  const auto come_to_rest = [&] {
    ASSERT_OK(database_->flush());
    ASSERT_OK(database_->wait_for_background());
  };
  const std::string value(200, 'v');
  for (; rows_ < 6 * kRowsOfAMemtable; ++rows_) ASSERT_OK(database_->set(key_of(rows_), value));
  come_to_rest();
  for (int round = 0; round < 2; ++round) {
    for (uint64_t row = 0; row < rows_; row += 500) ASSERT_OK(database_->set(key_of(row), value));
    come_to_rest();
  }
  const Statistics statistics = database_->statistics();
  EXPECT_GT(fragments(), 0u);
  EXPECT_LT(statistics.compaction_bytes_written, statistics.flush_bytes_written / 20);
}

TEST_F(MovingKeys, APowerCutLeavesTheFirstOfThem) {
  append(2);
  ASSERT_OK(database_->sync());
  const uint64_t promised = rows_;
  sim_.record_history(true);
  append(2);
  database_.reset();
  at_power_losses(sim_, environment_number("ASHLAR_IMAGES", 30), test_seed(), [&](SimEnv& after) {
    EXPECT_GE(expect_first_rows(open_and_read(after, "/db")), promised);
  });
}

TEST_F(MovingKeys, AreRepairedWithoutAManifest) {
  append(10);
  database_.reset();
  for (const std::string& file : sim_.files_below("/db")) {
    if (file.find("MANIFEST") == std::string::npos) continue;
    ASSERT_OK(sim_.remove(file));
  }
  RepairReport report;
  ASSERT_OK(repair("/db", "/saved", {.env = &sim_}, &report));
  EXPECT_EQ(report.manifest, RepairReport::Manifest::kMissing);
  EXPECT_EQ(expect_first_rows(open_and_read(sim_, "/saved")), rows_);
}

TEST(MovingKeysOnDisk, SettleBesideMergesAndReaders) {  // [SETTLE-1]
  constexpr uint64_t kRows = 15 * kRowsOfAMemtable;
  const TemporaryFolder folder;
  const auto database = Database::open(folder / "db", small_options(nullptr)).value();
  std::atomic<bool> done{false};
  std::thread merger([&] {
    while (!done && !HasFailure()) {
      EXPECT_OK(database->compact());
      expect_first_rows(contents_of(*database));
    }
  });
  for (uint64_t row = 0; row < kRows; ++row) commit_row(*database, row);
  done = true;
  merger.join();
  EXPECT_EQ(expect_first_rows(contents_of(*database)), kRows);
  const auto report = database->verify();
  ASSERT_OK(report);
  EXPECT_TRUE(report->problems.empty());
}

}  // namespace
}  // namespace ashlar::moving_keys_test
