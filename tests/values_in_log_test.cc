// Large values stay where their commits were logged: segments of the log become value files, and
// are read, copied, checked, repaired and thrown away as such. What must not happen is that the log
// writes to one of them again, or that a crash leaves a pointer without its value.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "ashlar/database.h"
#include "ashlar/repair.h"
#include "base/coding.h"
#include "env/sim/sim_env.h"
#include "support/disk_sizes.h"
#include "support/expect.h"
#include "support/layered_database.h"
#include "support/power_loss.h"
#include "support/random.h"
#include "support/recipe.h"
#include "wal/log_format.h"

namespace ashlar::values_in_log_test {
namespace {

// A memtable of 32 MiB, whose log has four segments.
Options roomy_options(Env& env) {
  Options options;
  options.env = &env;
  options.memory_budget = std::size_t{512} << 20;
  options.scrub_bytes_per_second = 0;
  return options;
}

bool is_segment(SimEnv& env, const std::string& path) {
  const std::string bytes = env.contents(path).value();
  return path.ends_with(".values") && bytes.size() > 8 &&
         load<uint32_t>(bytes.data() + 4) == kSegmentMagic;
}

class ValuesInLog : public testing::Test {
 protected:
  ValuesInLog() : sim_(test_seed()), random_(test_seed()) { sim_.record_history(false); }

  void open(Durability durability = Durability::kDisk) {
    Options options = roomy_options(sim_);
    options.durability = durability;
    if (budget_) options.memory_budget = budget_;
    auto opened = Database::open("/db", options);
    ASSERT_OK(opened);
    database_ = std::move(*opened);
  }
  // Sets keys in no order, some of them more than once.
  void write(std::size_t bytes) {
    for (std::size_t written = 0; written < bytes;) {
      const std::string key = "key" + std::to_string(random_.below(key_count_));
      const Recipe recipe{random_.next(),
                          static_cast<uint32_t>(least_bytes_ + random_.below(more_bytes_))};
      const std::string value = recipe.make();
      ASSERT_OK(database_->set(key, value));
      expected_[key] = value;
      written += value.size();
    }
  }
  std::vector<std::string> segments_kept(SimEnv& env) {
    std::vector<std::string> kept;
    for (const DirectoryEntry& entry : env.list("/db").value()) {
      if (is_segment(env, "/db/" + entry.name)) kept.push_back("/db/" + entry.name);
    }
    return kept;
  }
  void expect_sound() {
    const auto report = database_->verify();
    ASSERT_OK(report);
    EXPECT_TRUE(report->problems.empty());
    Contents found;
    const auto all = database_->range("", "");
    for (const Entry& entry : all) found.emplace(entry.key, entry.value);
    EXPECT_OK(all.status());
    EXPECT_TRUE(found == expected_);
  }

  SimEnv sim_;
  Random random_;
  std::optional<std::size_t> budget_;  // unless that of roomy_options()
  uint64_t key_count_ = 100'000;
  uint64_t least_bytes_ = 20'000;  // of a value
  uint64_t more_bytes_ = 110'000;
  std::unique_ptr<Database> database_;
  Contents expected_;
};

TEST_F(ValuesInLog, AreReadCheckedCopiedAndRepaired) {
  open();
  write(std::size_t{40} << 20);
  ASSERT_OK(database_->flush());
  EXPECT_GE(segments_kept(sim_).size(), 2u);
  expect_sound();
  ASSERT_OK(database_->checkpoint("/copy"));
  database_.reset();
  open();
  expect_sound();
  database_.reset();

  RepairReport report;
  RepairOptions options;
  options.env = &sim_;
  ASSERT_OK(repair("/db", "/saved", options, &report));
  EXPECT_TRUE(report.complete()) << report.to_text();
  for (const std::string folder : {"/copy", "/saved"}) {
    const auto other = Database::open(folder, roomy_options(sim_));
    ASSERT_OK(other);
    for (const auto& [key, value] : expected_) {
      const auto got = (*other)->get(key);
      ASSERT_OK(got);
      ASSERT_TRUE(*got == value) << folder << " " << key;
    }
  }
}

TEST_F(ValuesInLog, AreNotWrittenOverByTheLogThatGoesOn) {  // [LOG-13]
  open();
  std::map<std::string, std::string> kept;
  for (int round = 0; round < 4; ++round) {
    write(std::size_t{36} << 20);
    ASSERT_OK(database_->flush());
    for (const auto& [path, bytes] : kept) {
      if (sim_.exists(path).value()) {
        EXPECT_TRUE(sim_.contents(path).value() == bytes) << path;
      }
    }
    for (const std::string& path : segments_kept(sim_)) kept[path] = sim_.contents(path).value();
    if (round % 2 == 0) {
      database_.reset();
      open();
    }
  }
  EXPECT_GE(kept.size(), 6u);
  expect_sound();
}

TEST_F(ValuesInLog, ADamagedOneIsNamedAndTheOthersAreRead) {
  open();
  write(std::size_t{40} << 20);
  ASSERT_OK(database_->flush());
  database_.reset();
  const std::vector<std::string> kept = segments_kept(sim_);
  ASSERT_GE(kept.size(), 2u);
  // A value that is there: a segment also holds padding, and values that were replaced.
  const std::string segment = sim_.contents(kept[0]).value();
  std::size_t at = std::string::npos;
  std::string hit;
  for (const auto& [key, value] : expected_) {
    at = segment.find(value);
    hit = key;
    if (at != std::string::npos) break;
  }
  ASSERT_NE(at, std::string::npos);
  ASSERT_OK(sim_.flip_bit(kept[0], (at + expected_[hit].size() / 2) * 8));
  Options options = roomy_options(sim_);
  options.memory_budget = Options::kMinimumMemoryBudget;  // values are read one by one
  auto opened = Database::open("/db", options);
  ASSERT_OK(opened);
  for (const auto& [key, value] : expected_) {
    const auto got = (*opened)->get(key);
    if (key != hit) {
      ASSERT_OK(got);
      ASSERT_TRUE(*got == value) << key;
      continue;
    }
    EXPECT_CODE(got, kCorruption);
    EXPECT_NE(got.status().to_string().find(kept[0]), std::string::npos);
  }
  const auto report = (*opened)->verify();
  ASSERT_OK(report);
  ASSERT_FALSE(report->problems.empty());
}

TEST_F(ValuesInLog, APowerCutLosesNoneOfThem) {
  open();
  write(std::size_t{30} << 20);
  ASSERT_OK(database_->sync());
  sim_.record_history(true);
  const Contents before = expected_;
  write(std::size_t{4} << 20);
  ASSERT_OK(database_->flush());
  database_.reset();
  std::size_t with_segments = 0;
  at_power_losses(sim_, environment_number("ASHLAR_IMAGES", 12), test_seed(), [&](SimEnv& after) {
    auto opened = Database::open("/db", roomy_options(after));
    ASSERT_OK(opened);
    for (const auto& [key, value] : before) {
      const auto got = (*opened)->get(key);
      ASSERT_OK(got);
      ASSERT_TRUE(*got == value || *got == expected_.at(key)) << key;
    }
    with_segments += segments_kept(after).empty() ? 0 : 1;
    // What a crash left of the log must not be written to either.
    ASSERT_OK((*opened)->set("behind", std::string(500'000, 'b')));
    ASSERT_OK((*opened)->flush());
    const auto report = (*opened)->verify();
    ASSERT_OK(report);
    EXPECT_TRUE(report->problems.empty());
  });
  EXPECT_GT(with_segments, 0u);
}

// From a moment before the memtable ends until its flush is done.
TEST_F(ValuesInLog, EndTheirMemtableWithASegmentWhateverCutsThatShort) {
  sim_.set_capacity(kTightDiskBytes);  // for segments of one size
  open(Durability::kProcess);
  const auto write_beside_background = [&] {
    write(std::size_t{256} << 10);
    sim_.run_background();
  };
  while (database_->statistics().memtable_bytes < std::size_t{22} << 20) write_beside_background();
  ASSERT_OK(database_->sync());
  sim_.record_history(true);
  const Contents synced = expected_;
  const auto expect_all_of = [&](const Contents& wanted, SimEnv& after) {
    const auto opened = Database::open("/db", roomy_options(after));
    ASSERT_OK(opened);
    for (const auto& [key, value] : wanted) {
      const auto got = (*opened)->get(key);
      ASSERT_OK(got);
      ASSERT_TRUE(*got == value || *got == expected_.at(key)) << key;
    }
  };
  while (database_->statistics().flushes == 0) write_beside_background();
  EXPECT_EQ(segments_kept(sim_).size(), 3u);
  EXPECT_LT(database_->statistics().flush_bytes_written, 100'000u) << "values were written again";
  expect_all_of(expected_, *sim_.after_kill(1));
  at_power_losses(sim_, environment_number("ASHLAR_IMAGES", 8), test_seed(),
                  [&](SimEnv& after) { expect_all_of(synced, after); });
}

// --- Values that are large only beside long memtables ---

class MediumValues : public ValuesInLog {
 protected:
  static constexpr std::size_t kLongMemtables = std::size_t{1} << 30;  // a budget
  static constexpr std::size_t kWritten = std::size_t{20} << 20;

  MediumValues() {
    key_count_ = 1'000'000;
    least_bytes_ = 620;  // a few are too short in any case
    more_bytes_ = 1024 - least_bytes_;
  }
  void reopen(std::optional<std::size_t> budget) {
    database_.reset();
    budget_ = budget;
    open(Durability::kProcess);
  }
};

TEST_F(MediumValues, StayInTheLogAndAreSoundWithAnyBudget) {
  reopen({});
  write(kWritten);
  ASSERT_OK(database_->flush());
  EXPECT_TRUE(segments_kept(sim_).empty());
  reopen(kLongMemtables);
  write(kWritten);
  ASSERT_OK(database_->flush());
  EXPECT_FALSE(segments_kept(sim_).empty());
  EXPECT_LT(database_->statistics().flush_bytes_written, kWritten / 4 * 3);
  reopen(Options::kMinimumMemoryBudget);
  expect_sound();
  ASSERT_FALSE(segments_kept(sim_).empty());
  ASSERT_OK(database_->compact());  // brings those of the log into tables
  EXPECT_TRUE(segments_kept(sim_).empty());
  expect_sound();
  reopen(kLongMemtables);
  write(kWritten / 20);
  ASSERT_OK(database_->compact());  // and takes all out of them again
  std::size_t in_tables = 0;
  for (const std::string& path : sim_.files_below("/db")) {
    if (path.ends_with(".table")) in_tables += sim_.contents(path).value().size();
  }
  EXPECT_GT(in_tables, 0u);
  EXPECT_LT(in_tables, kWritten / 4);
  expect_sound();
}

TEST_F(MediumValues, APowerCutLosesNoneOfThem) {
  reopen(kLongMemtables);
  write(kWritten);
  ASSERT_OK(database_->sync());
  sim_.record_history(true);
  ASSERT_OK(database_->flush());
  database_.reset();
  std::size_t with_segments = 0;
  at_power_losses(sim_, environment_number("ASHLAR_IMAGES", 6), test_seed(), [&](SimEnv& after) {
    database_ = Database::open("/db", roomy_options(after)).value();
    expect_sound();
    database_.reset();
    with_segments += segments_kept(after).empty() ? 0 : 1;
  });
  EXPECT_GT(with_segments, 0u);
}

// --- A full disk, and values that are gone ---

void idle_for(SimEnv& sim, int seconds) {
  for (int i = 0; i < 2 * seconds; ++i) {
    sim.advance(std::chrono::milliseconds(500));
    sim.run_background();
  }
}

TEST_F(ValuesInLog, OrderingThemGivesUpWhereThereIsNoRoom) {
  int exhausted = 0;
  int failed = 0;
  Options options = roomy_options(sim_);
  options.listener = [&](const Event& event) {
    exhausted += event.kind == Event::Kind::kSpaceExhausted ? 1 : 0;
  };
  options.logger = [&](LogLevel, std::string_view line) {
    failed += line.find("failed") != std::string_view::npos ? 1 : 0;
  };
  auto opened = Database::open("/db", options);
  ASSERT_OK(opened);
  database_ = std::move(*opened);
  write(std::size_t{100} << 20);
  ASSERT_OK(database_->flush());
  sim_.set_capacity(sim_.used_bytes() + (std::size_t{1} << 20));  // and what the log gives back
  idle_for(sim_, 20);
  EXPECT_EQ(failed, 0);
  EXPECT_EQ(exhausted, 0);
  EXPECT_FALSE(segments_kept(sim_).empty());
  EXPECT_OK(database_->flush());
  expect_sound();
  sim_.set_capacity(UINT64_MAX);
  ASSERT_OK(database_->wait_for_background());
  EXPECT_TRUE(segments_kept(sim_).empty());
  expect_sound();
}

TEST_F(ValuesInLog, DeletedOnesGiveTheirRoomBackOnAFullDisk) {
  open();
  for (int i = 0; i < 1500; ++i) {
    const std::string key = "key" + std::to_string(random_.below(1'000'000)) + "-";
    ASSERT_OK(database_->set(key + std::to_string(i), Recipe{random_.next(), 100'000}.make()));
    if (i >= 750) continue;
    expected_[key + std::to_string(i)] = "to be deleted";
  }
  ASSERT_OK(database_->flush());
  const uint64_t used = sim_.used_bytes();
  sim_.set_capacity(used + (std::size_t{8} << 20));
  for (const auto& [key, value] : expected_) ASSERT_OK(database_->del(key));
  ASSERT_OK(database_->flush());
  idle_for(sim_, 60);
  EXPECT_LT(sim_.used_bytes(), used - (std::size_t{40} << 20));
}

TEST_F(ValuesInLog, ThatExpireBeforeTheyAreFlushedLeaveNothing) {
  open();
  uint64_t number = 10'000'000;
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 250; ++i) {
      ++number;
      ASSERT_OK(database_->set("key" + std::to_string(number), Recipe{number, 100'000}.make(),
                               {.durability = {}, .ttl = std::chrono::milliseconds(1000)}));
    }
    sim_.advance(std::chrono::seconds(10));
    ASSERT_OK(database_->flush());
    idle_for(sim_, 5);
  }
  EXPECT_TRUE(segments_kept(sim_).empty());
}

}  // namespace
}  // namespace ashlar::values_in_log_test
