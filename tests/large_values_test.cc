// Large values at rest: what merges that put them in order and compress them do where there is no
// room, damage, or a value larger than all else; and ranges over them.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "ashlar/database.h"
#include "env/sim/sim_env.h"
#include "support/expect.h"
#include "support/recipe.h"
#include "support/temporary_folder.h"

namespace ashlar::large_values_test {
namespace {

class LargeValues : public testing::Test {
 protected:
  LargeValues() { sim_.record_history(false); }

  void open(Compression compression, std::size_t budget) {
    database_.reset();
    Options options;
    options.env = &sim_;
    options.memory_budget = budget;
    options.scrub_bytes_per_second = 0;
    options.compression = compression;
    options.durability = durability_;
    options.listener = [this](const Event& event) {
      if (event.kind == Event::Kind::kCorruptionFound) ++told_of_corruption_;
    };
    auto opened = Database::open("/db", options);
    ASSERT_OK(opened);
    database_ = std::move(*opened);
  }
  static std::string key(uint64_t i) { return "key" + std::to_string(100'000 + i); }
  void set_values(uint64_t count, uint32_t bytes) {
    for (uint64_t i = 0; i < count; ++i) ASSERT_OK(database_->set(key(i), Recipe{i, bytes}.make()));
  }
  void be_idle(int seconds) {
    for (int i = 0; i < 2 * seconds; ++i) {
      sim_.advance(std::chrono::milliseconds(500));
      sim_.run_background();
    }
  }
  // Writers go on, and what they leave is merged.
  void expect_life_goes_on() {
    for (uint64_t round = 0; round < 20; ++round) {
      for (uint64_t i = 0; i < 50; ++i) ASSERT_OK(database_->set(key(i * 97), "small"));
      ASSERT_OK(database_->flush());
      be_idle(1);
    }
    uint64_t runs = 0;
    for (const TierStatistics& tier : database_->statistics().tiers) {
      if (tier.name == "runs") runs = tier.tables;
    }
    EXPECT_LT(runs, 10u);
  }

  SimEnv sim_{1};
  Durability durability_ = Durability::kDisk;
  std::unique_ptr<Database> database_;
  int told_of_corruption_ = 0;
};

TEST_F(LargeValues, AreCompressedByAnIdleDatabase) {
  open(Compression::kLz4, std::size_t{256} << 20);
  for (uint64_t i = 0; i < 2000; ++i) {
    ASSERT_OK(database_->set(key(i), Recipe{i, 4000}.make() + std::string(4000, 'a')));
  }
  ASSERT_OK(database_->flush());
  EXPECT_GT(database_->statistics().value_file_bytes, uint64_t{2000} * 8000);
  be_idle(10);
  const Statistics statistics = database_->statistics();
  EXPECT_LT(statistics.value_file_bytes, uint64_t{2000} * 5000);
  EXPECT_NEAR(statistics.space_amplification, 1, 0.05);
  EXPECT_EQ(database_->get(key(7)).value(), (Recipe{7, 4000}.make() + std::string(4000, 'a')));
}

// They came in no order, by many flushes.
TEST_F(LargeValues, AreReadTogetherOnceTheDatabaseWasIdle) {
  constexpr uint64_t kCount = 30'000;
  constexpr uint64_t kShown = 1000;
  open(Compression::kNone, Options::kMinimumMemoryBudget);
  for (uint64_t i = 0; i < kCount; ++i) {
    const uint64_t number = i * 7919 % kCount;
    ASSERT_OK(database_->set(key(number), Recipe{number, 1200}.make()));
    if (i % 1000 == 0) sim_.run_background();
  }
  ASSERT_OK(database_->flush());
  be_idle(30);
  for (const bool reverse : {false, true}) {
    const uint64_t reads = sim_.calls(SimCall::kRead);
    uint64_t number = reverse ? 20'000 : 10'000;
    auto range = database_->range(reverse ? "" : key(number), reverse ? key(number + 1) : "",
                                  {.reverse = reverse, .limit = kShown});
    uint64_t shown = 0;
    for (const Entry entry : range) {
      ASSERT_EQ(entry.key, key(number));
      ASSERT_EQ(entry.value, (Recipe{number, 1200}.make()));
      reverse ? --number : ++number;
      ++shown;
    }
    ASSERT_OK(range.status());
    EXPECT_EQ(shown, kShown);
    EXPECT_LT(sim_.calls(SimCall::kRead) - reads, kShown / 8) << reverse;
  }
}

// Each has a file of its own, which nothing points to any more once it was overwritten.
TEST_F(LargeValues, HugeOnesThatWereOverwrittenAreRemoved) {
  constexpr uint32_t kBytes = 2 << 20;
  for (const bool compacted : {false, true}) {
    open(Compression::kNone, Options::kMinimumMemoryBudget);
    for (uint64_t i = 0; i < 20; ++i) ASSERT_OK(database_->set("one", Recipe{i, kBytes}.make()));
    ASSERT_OK(compacted ? database_->compact() : database_->flush());
    be_idle(3);
    EXPECT_LE(database_->statistics().value_file_bytes, 2 * uint64_t{kBytes}) << compacted;
    EXPECT_EQ(database_->get("one").value(), (Recipe{19, kBytes}.make()));
  }
}

// However long nobody flushes.
TEST_F(LargeValues, OneThatIsOverwrittenAgainAndAgainDoesNotFillTheDisk) {
  constexpr uint32_t kBytes = 2 << 20;
  sim_.set_capacity(std::size_t{100} << 20);
  open(Compression::kNone, Options::kMinimumMemoryBudget);
  for (uint64_t i = 0; i < 200; ++i) {
    ASSERT_OK(database_->set("one", Recipe{i, kBytes}.make()));
    sim_.run_background();
  }
  EXPECT_EQ(database_->get("one").value(), (Recipe{199, kBytes}.make()));
}

TEST_F(LargeValues, OfWritesThatAreRefusedDoNotFillTheDisk) {
  open(Compression::kNone, std::size_t{64} << 20);
  ASSERT_OK(database_->set("key", "now"));
  const std::string huge = Recipe{1, 2 << 20}.make();
  const uint64_t before = sim_.used_bytes();
  Batch too_large;
  too_large.set("huge", huge);
  for (int i = 0; i < 90; ++i)
    too_large.set(key(static_cast<uint64_t>(i)), huge.substr(0, 500'000));
  for (int i = 0; i < 10; ++i) {
    EXPECT_FALSE(database_->compare_and_set("key", "then", huge).value());
    EXPECT_CODE(database_->write(too_large), kTooLarge);
    ASSERT_LT(sim_.used_bytes(), before + 3 * huge.size()) << i;
  }
}

TEST_F(LargeValues, AreNotReadForTheirKeysAlone) {
  constexpr uint64_t kCount = 500;
  open(Compression::kNone, Options::kMinimumMemoryBudget);
  set_values(kCount, 100'000);
  ASSERT_OK(database_->flush());
  be_idle(10);
  const auto look = [&] {
    for (uint64_t i = 0; i < kCount; ++i) {
      EXPECT_TRUE(database_->exists(key(i)).value());
      EXPECT_EQ(database_->ttl(key(i)).value(), std::nullopt);
    }
    EXPECT_EQ(database_->count("key").value(), kCount);
    EXPECT_EQ(database_->keys("key").to_vector().size(), kCount);
    EXPECT_EQ(database_->keys("key", {.reverse = true}).to_vector().size(), kCount);
    Transaction transaction = database_->begin();
    EXPECT_TRUE(transaction.exists(key(3)).value());
    EXPECT_EQ(transaction.ttl(key(3)).value(), std::nullopt);
    EXPECT_EQ(transaction.count("key").value(), kCount);
    EXPECT_EQ(transaction.keys("key").to_vector().size(), kCount);
  };
  look();  // the tables' own pages
  const uint64_t reads = sim_.calls(SimCall::kRead);
  look();
  EXPECT_EQ(sim_.calls(SimCall::kRead), reads);
  EXPECT_EQ(database_->get(key(7)).value(), (Recipe{7, 100'000}.make()));
}

// In memtables, runs and partitions at once, with small, deleted and expired ones among them.
TEST_F(LargeValues, AreShownByRangesInBothDirections) {
  using Entries = std::vector<std::pair<std::string, std::string>>;
  constexpr uint64_t kCount = 400;
  durability_ = Durability::kProcess;
  open(Compression::kNone, std::size_t{256} << 20);
  std::mt19937_64 random(1);
  std::map<std::string, std::string> model;
  for (uint64_t round = 0; round < 12; ++round) {
    for (uint64_t i = 0; i < (round == 0 ? 4 * kCount : kCount / 8); ++i) {
      const std::string changed = key(random() % kCount);
      const uint32_t bytes = random() % 8 == 0 ? 20 : 1100;
      const std::string& value = model[changed] = Recipe{random(), bytes}.make();
      const uint64_t fate = round < 4 ? 2 : random() % 10;
      const std::chrono::milliseconds ttl(fate == 0 ? 1 : 0);
      ASSERT_OK(fate == 1 ? database_->del(changed) : database_->set(changed, value, {.ttl = ttl}));
      if (fate < 2) model.erase(changed);
    }
    sim_.advance(std::chrono::milliseconds(2));
    if (round % 6 == 1) ASSERT_OK(database_->compact());
    if (round % 2 == 1) ASSERT_OK(database_->flush());
    for (int i = 0; i < 20; ++i) {
      const uint64_t first = random() % kCount;
      const std::string from = key(first);
      const std::string to = key(first + random() % 100);
      const RangeOptions options{.reverse = i % 2 == 1, .limit = 1 + random() % 100};
      Entries wanted(model.lower_bound(from), model.lower_bound(to));
      if (options.reverse) std::reverse(wanted.begin(), wanted.end());
      wanted.resize(std::min<uint64_t>(wanted.size(), options.limit));
      Entries shown;
      auto range = database_->range(from, to, options);
      for (const auto& [name, value] : range) shown.emplace_back(name, value);
      ASSERT_OK(range.status());
      ASSERT_TRUE(shown == wanted) << "round " << round << ", range " << i;
    }
  }
}

// They stay in the log's segments, where those of one batch lie closer together than others.
TEST_F(LargeValues, OfBatchesThatCameInOrderAreReadTogether) {
  constexpr uint64_t kCount = 60'000;
  open(Compression::kNone, std::size_t{512} << 20);
  for (uint64_t i = 0; i < kCount; i += 100) {
    Batch batch;
    for (uint64_t j = i; j < i + 100; ++j) batch.set(key(j), Recipe{j, 1200}.make());
    ASSERT_OK(database_->write(batch));
  }
  ASSERT_OK(database_->flush());
  open(Compression::kNone, Options::kMinimumMemoryBudget);
  for (const bool reverse : {false, true}) {
    const uint64_t reads = sim_.calls(SimCall::kRead);
    uint64_t shown = 0;
    for (const Entry entry : database_->range(key(20'000), key(22'000), {.reverse = reverse})) {
      const uint64_t number = reverse ? 21'999 - shown : 20'000 + shown;
      ASSERT_EQ(entry.key, key(number));
      ASSERT_EQ(entry.value, (Recipe{number, 1200}.make()));
      ++shown;
    }
    EXPECT_EQ(shown, 2000u);
    EXPECT_LT(sim_.calls(SimCall::kRead) - reads, 200u) << reverse;
  }
}

// Bursts of values, between which the database is idle, do not leave a file each in every
// partition.
TEST_F(LargeValues, LieInFewFilesHoweverOftenTheyCome) {
  constexpr uint64_t kBursts = 60;
  for (const Compression compression : {Compression::kNone, Compression::kLz4}) {
    open(compression, Options::kMinimumMemoryBudget);
    for (uint64_t i = 0; i < kBursts * 1000; ++i) {
      const uint64_t number = i * 7919 % (kBursts * 1000);
      ASSERT_OK(database_->set(key(number), Recipe{number, 1200}.make()));
      if (i % 1000 != 999) continue;
      ASSERT_OK(database_->flush());
      be_idle(5);
    }
    std::size_t files = 0;
    for (const std::string& path : sim_.files_below("/db")) files += path.ends_with(".values");
    EXPECT_LT(files, kBursts);
    ASSERT_OK(database_->del_range("", ""));
    ASSERT_OK(database_->compact());
  }
}

TEST_F(LargeValues, AreWrittenOnceAlsoBesideSmallMemtables) {
  constexpr uint64_t kCount = 15'000;
  constexpr uint32_t kBytes = 4000;
  durability_ = Durability::kProcess;
  for (const std::size_t budget_mib : {128u, 256u}) {
    database_.reset();
    ASSERT_OK(sim_.remove_tree("/db"));
    open(Compression::kNone, budget_mib << 20);
    for (uint64_t i = 0; i < kCount; ++i) {
      ASSERT_OK(database_->set(key(i * 7919 % kCount), Recipe{i, kBytes}.make()));
      if (i % 100 == 0) sim_.run_background();
    }
    EXPECT_LT(database_->statistics().flush_bytes_written, kCount * kBytes / 10) << budget_mib;
    ASSERT_OK(database_->flush());
    for (uint64_t i = 0; i < kCount; i += 7) {
      ASSERT_EQ(database_->get(key(i * 7919 % kCount)).value(), (Recipe{i, kBytes}.make()));
    }
  }
}

TEST_F(LargeValues, InTheOrderOfTheirCommitsAreAskedForAheadAsFarAsARangeGoes) {
  constexpr uint64_t kCount = 6000;
  constexpr uint32_t kBytes = 4000;
  const auto value_of = [](uint64_t number) { return Recipe{number, kBytes}.make(); };
  durability_ = Durability::kProcess;
  open(Compression::kNone, std::size_t{128} << 20);
  for (uint64_t i = 0; i < kCount; ++i) {
    ASSERT_OK(database_->set(key(i * 7919 % kCount), value_of(i * 7919 % kCount)));
    if (i % 100 == 0) sim_.run_background();
  }
  ASSERT_OK(database_->flush());
  open(Compression::kNone, Options::kMinimumMemoryBudget);
  const auto read_aheads = [&](uint64_t from, uint64_t to, RangeOptions options, uint64_t wanted) {
    const uint64_t before = sim_.read_aheads();
    uint64_t shown = 0;
    for (const Entry entry : database_->range(key(from), key(to), options)) {
      EXPECT_EQ(entry.value, value_of(options.reverse ? to - 1 - shown : from + shown));
      if (++shown == wanted) break;
    }
    EXPECT_EQ(shown, wanted);
    return sim_.read_aheads() - before;
  };
  EXPECT_EQ(read_aheads(0, 100, {}, 100), 0u);  // the system has them
  for (const std::string& path : sim_.files_below("/db")) {
    sim_.open_file(path, {}).value()->advise(0, 0, File::Advice::kNotNeeded);
  }
  EXPECT_GT(read_aheads(100, 200, {}, 100), 60u);
  EXPECT_GT(read_aheads(200, 300, {.reverse = true}, 100), 60u);
  EXPECT_LE(read_aheads(300, 400, {.limit = 5}, 5), 5u);
  EXPECT_LE(read_aheads(400, 405, {.limit = 100}, 5), 5u);
  EXPECT_LE(read_aheads(500, 600, {}, 1), 3u);
}

TEST_F(LargeValues, StayWhereThereIsNoRoomToWriteThemAnew) {
  open(Compression::kLz4, std::size_t{512} << 20);
  set_values(6000, 16'000);
  ASSERT_OK(database_->flush());
  sim_.set_capacity(sim_.used_bytes() + (std::size_t{20} << 20));
  EXPECT_OK(database_->compact());
  expect_life_goes_on();
}

TEST_F(LargeValues, GiveTheirRoomBackWhereThereIsLittleLeft) {
  constexpr uint64_t kCount = 100'000;
  durability_ = Durability::kProcess;
  open(Compression::kNone, Options::kMinimumMemoryBudget);
  set_values(kCount, 1200);
  ASSERT_OK(database_->compact());
  be_idle(5);
  const uint64_t before = sim_.used_bytes();
  sim_.set_capacity(before + (std::size_t{25} << 20));
  for (uint64_t i = 0; i < kCount; ++i) {
    if (i % 20 < 9) ASSERT_OK(database_->set(key(i), "small"));
  }
  ASSERT_OK(database_->flush());
  be_idle(25);
  EXPECT_LT(sim_.used_bytes(), before * 2 / 3);
}

TEST_F(LargeValues, OneThatIsDamagedHoldsUpNothingElse) {
  open(Compression::kNone, std::size_t{64} << 20);
  set_values(2000, 16'000);
  ASSERT_OK(database_->compact());
  database_.reset();
  std::string damaged;
  for (const std::string& path : sim_.files_below("/db")) {
    if (path.ends_with(".values")) damaged = path;
  }
  ASSERT_OK(sim_.flip_bit(damaged, 8'000'000));
  open(Compression::kLz4, Options::kMinimumMemoryBudget);
  be_idle(2);
  ASSERT_OK(database_->set("another", "value"));
  be_idle(60);
  EXPECT_GE(told_of_corruption_, 1);
  EXPECT_LE(told_of_corruption_, 3);
  expect_life_goes_on();
}

TEST_F(LargeValues, AHugeOneIsNotTakenIntoMemoryToBeCompressed) {
  constexpr std::size_t kBudget = std::size_t{64} << 20;
  open(Compression::kNone, kBudget);
  ASSERT_OK(database_->set("huge", std::string(std::size_t{100} << 20, 'x')));
  ASSERT_OK(database_->flush());
  open(Compression::kLz4, kBudget);
  ASSERT_OK(database_->compact());
  be_idle(5);
  EXPECT_LE(database_->statistics().memory_used, kBudget);
}

// The log that a reader finds may be newer than the manifest that it has read.
TEST(HugeValues, AReaderThatOpensBesideTheirWriterFindsThemAll) {
  const TemporaryFolder folder;
  Options options;
  options.memory_budget = std::size_t{64} << 20;
  options.durability = Durability::kProcess;
  const auto database = Database::open(folder / "db", options).value();
  const std::string value(std::size_t{1} << 20, 'v');
  std::atomic<bool> ended{false};
  std::thread writer([&] {
    for (int i = 0; !ended.load(); ++i) {
      if (!database->set("key" + std::to_string(i % 20), value).ok()) return;
    }
  });
  options.read_only = true;
  for (int i = 0; i < 30 && !testing::Test::HasFailure(); ++i) {
    const auto reader = Database::open(folder / "db", options);
    ASSERT_OK(reader);
    for (int key = 0; key < 20; ++key) {
      const auto read = (*reader)->get("key" + std::to_string(key));
      EXPECT_TRUE(read.ok() || read.status().is(StatusCode::kNotFound))
          << read.status().to_string();
    }
  }
  ended = true;
  writer.join();
}

// The log makes a shorter segment then, which it can do without.
TEST(IdleDatabase, AnErrorOfAFileThatIsNotNeededLeavesItWritable) {
  SimEnv sim(1);
  sim.record_history(false);
  Options options;
  options.env = &sim;
  const auto opened = Database::open("/db", options);
  ASSERT_OK(opened);
  Database& database = **opened;
  ASSERT_OK(database.set("a", "b"));
  ASSERT_OK(database.flush());
  sim.advance(std::chrono::milliseconds(100));
  sim.run_background();
  sim.inject({.call = SimCall::kAllocate, .path_part = ".log"});
  for (int i = 0; i < 10; ++i) {
    sim.advance(std::chrono::milliseconds(500));
    sim.run_background();
  }
  sim.clear_faults();
  EXPECT_OK(database.set("c", "d"));
}

}  // namespace
}  // namespace ashlar::large_values_test
