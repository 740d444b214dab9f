// What an engine keeps in memory: images of files, caches and memtables, within its budget.
#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "base/limits.h"
#include "db/upkeep_test_support.h"

namespace ashlar {
namespace {

// A budget with which the values of fill() still lie in tables.
constexpr std::size_t kRoomForAllTables = std::size_t{1000} << 20;

class MoreThanTheBudget : public EngineUpkeep {
 protected:
  MoreThanTheBudget() { options_.memory_budget = std::size_t{64} << 20; }

  static void add(Engine& engine, SimEnv& env, int from, int to) {
    for (int i = from; i < to; ++i) {
      set(engine, "key" + std::to_string(1'000'000 + i), noise(400, static_cast<uint64_t>(i)));
      if (i % 100 == 0) env.run_background();
    }
    ASSERT_TRUE(engine.wait_for_background().ok());
  }
  static void read_hot_ones(Engine& engine, int count) {
    for (int i = 0; i < count; i += 100) {
      const EpochGuard guard;
      FoundEntry found;
      const Status status = engine.find("key" + std::to_string(1'000'000 + i), nullptr, &found);
      ASSERT_TRUE(status.ok()) << status.to_string();
      ASSERT_EQ(found.value, noise(400, static_cast<uint64_t>(i)));
    }
  }
};

TEST_F(MoreThanTheBudget, TablesLeaveMemoryToWhatIsAskedForOnceTheyDontAllFit) {
  const auto engine = open();
  add(*engine, env_, 0, 20'000);
  let_pass(std::chrono::milliseconds(100));
  EXPECT_GT(engine->statistics().resident_table_bytes, 5'000'000u);
  add(*engine, env_, 20'000, 200'000);
  let_pass(std::chrono::milliseconds(100));
  EXPECT_LT(engine->statistics().resident_table_bytes, 1'000'000u);
  for (int round = 0; round < 4; ++round) read_hot_ones(*engine, 200'000);
  EXPECT_GT(engine->statistics().value_cache_hits, 500u);
}

class EnvWithSpareMemory : public SimEnv {
 public:
  explicit EnvWithSpareMemory(uint64_t bytes) : SimEnv(1), bytes_(bytes) { record_history(false); }
  uint64_t spare_memory() override { return bytes_; }

 private:
  const uint64_t bytes_;
};

TEST_F(MoreThanTheBudget, EntriesAreCachedAlsoWhereTheSystemHasRoomForTheirPages) {
  EnvWithSpareMemory env(uint64_t{1} << 40);
  options_.env = &env;
  const auto engine = open();
  add(*engine, env, 0, 160'000);
  EXPECT_GT(engine->statistics().resident_table_bytes, 5'000'000u);
  for (int round = 0; round < 4; ++round) read_hot_ones(*engine, 160'000);
  EXPECT_GT(engine->statistics().value_cache_hits, 500u);
}

TEST_F(MoreThanTheBudget, TablesStayInMemoryWhereTheSystemHasRoomForMostOthers) {
  EnvWithSpareMemory env(*options_.memory_budget);
  options_.env = &env;
  const auto engine = open();
  add(*engine, env, 0, 200'000);
  env.run_background();
  EXPECT_GT(engine->statistics().resident_table_bytes, 20'000'000u);
}

TEST_F(MoreThanTheBudget, TablesThatAreLoadedSideBySideEndAsIfOneByOne) {
  constexpr int kCount = 200'000;
  EnvWithSpareMemory env(uint64_t{1} << 40);
  options_.env = &env;
  options_.compression = Compression::kNone;
  add(*open(), env, 0, kCount);
  std::size_t tables = 0;
  for (const std::string& file : env.files_below("db")) {
    if (!file.ends_with(".table") || ++tables % 4 != 0) continue;
    ASSERT_TRUE(env.flip_bit(file, (kPageBytes + 1000) * 8).ok());
  }
  const auto load = [&](unsigned at_once) {
    env.set_reads({}, at_once);
    told_.clear();
    const auto reader = open_for_reading();
    env.run_background();
    return std::pair(reader->statistics().resident_table_bytes, told_);
  };
  const auto one_by_one = load(1);
  ASSERT_GT(one_by_one.first, kCount * 100u);
  ASSERT_LT(one_by_one.first, kCount * 300u) << "not all have room";
  ASSERT_FALSE(one_by_one.second.empty());
  EXPECT_EQ(load(16), one_by_one);
}

// Files of a little more than what is theirs while writers have all memtables.
class NearTheBudget : public EngineUpkeep, public testing::WithParamInterface<std::size_t> {
 protected:
  NearTheBudget() {
    options_.memory_budget = kBudget;
    engine_ = open();
    set_all();
    EXPECT_TRUE(engine_->compact().ok());
    let_pass(std::chrono::milliseconds(3000));
  }

  static std::string key_of(uint64_t i) { return "key" + std::to_string(1'000'000 + i); }
  // Flushes come so late that there are as many memtables as there may be.
  void set_all() {
    for (uint64_t i = 0; i < count_; ++i) set(*engine_, key_of(i), noise(GetParam(), i));
  }
  // The same of one key, so that the files stay what they are.
  void fill_memtables() {
    const std::string value = noise(GetParam(), 0);
    for (std::size_t bytes = 0; bytes < 4 * plan_.memtable_bytes; bytes += value.size()) {
      set(*engine_, key_of(0), value);
    }
  }
  void read_all() const {
    uint64_t i = 0;
    for (const auto cursor = engine_->new_cursor({}, nullptr); cursor->valid(); cursor->next()) {
      ASSERT_EQ(cursor->entry().value, noise(GetParam(), i));
      const EpochGuard guard;
      FoundEntry found;
      ASSERT_TRUE(engine_->find(key_of(i++), nullptr, &found).ok());
      ASSERT_EQ(found.value, cursor->entry().value);
    }
    ASSERT_EQ(i, count_);
  }
  bool is_in_memory() const {
    const auto asked_of_caches = [this] {
      const Statistics s = engine_->statistics();
      return s.page_cache_hits + s.page_cache_misses + s.value_cache_hits + s.value_cache_misses;
    };
    const uint64_t before = asked_of_caches();
    read_all();
    return asked_of_caches() == before;
  }

  static constexpr std::size_t kBudget = std::size_t{64} << 20;
  const MemoryPlan plan_{kBudget};
  const uint64_t count_ = (plan_.cache_bytes + plan_.memtable_bytes) / (GetParam() + 60);
  std::unique_ptr<Engine> engine_;
};

// Bytes of a value: in tables, and in value files.
INSTANTIATE_TEST_SUITE_P(Values, NearTheBudget, testing::Values(400, 4000));

TEST_P(NearTheBudget, FilesHaveTheMemoryOfMemtablesUntilWritersNeedIt) {
  const MemoryBudget& budget = engine_->memory_budget();
  EXPECT_GT(budget.used(MemoryUse::kTable), plan_.cache_bytes);
  EXPECT_TRUE(is_in_memory());

  fill_memtables();
  ASSERT_GT(budget.used(MemoryUse::kMemtable), 3 * plan_.memtable_bytes);
  env_.run_background();
  read_all();
  EXPECT_LE(budget.used(MemoryUse::kTable), plan_.cache_bytes);
  EXPECT_LE(budget.used(), kBudget);

  ASSERT_TRUE(engine_->compact().ok());
  let_pass(std::chrono::milliseconds(3000));
  EXPECT_TRUE(is_in_memory());
}

TEST_P(NearTheBudget, FilesGetWhatMemtablesARangeHeldWhileTheDatabaseBecameIdle) {
  set_all();
  auto cursor = engine_->new_cursor({}, nullptr);
  ASSERT_TRUE(engine_->compact().ok());
  let_pass(std::chrono::milliseconds(3000));
  cursor.reset();
  let_pass(std::chrono::milliseconds(100));
  EXPECT_TRUE(is_in_memory());
}

TEST_P(NearTheBudget, CachesMakeUpForImagesThatARangeKeeps) {
  const auto cursor = engine_->new_cursor({}, nullptr);
  set_all();
  env_.run_background();
  read_all();
  ASSERT_GT(engine_->memory_budget().used(MemoryUse::kTable), plan_.cache_bytes);
  EXPECT_LE(engine_->memory_budget().used(), kBudget);
}

TEST_P(NearTheBudget, ReadersGoOnWhileImagesLeaveAndComeBack) {  // [VIEW-2]
  std::atomic<bool> done{false};
  std::thread reader([&] {
    while (!done.load() && !HasFailure()) read_all();
  });
  fill_memtables();
  env_.run_background();
  EXPECT_FALSE(is_in_memory());
  EXPECT_TRUE(engine_->compact().ok());
  let_pass(std::chrono::milliseconds(3000));
  done = true;
  reader.join();
  let_pass(std::chrono::milliseconds(3000));
  EXPECT_TRUE(is_in_memory());
}

TEST_F(EngineUpkeep, CachesHaveTheMemoryOfMemtablesUntilWritersNeedIt) {
  constexpr std::size_t kBudget = std::size_t{64} << 20;
  constexpr int kCount = 120'000;
  options_.memory_budget = kBudget;
  const auto engine = open();
  const MemoryBudget& budget = engine->memory_budget();
  const MemoryPlan plan(kBudget);
  const auto key_of = [](int i) { return "key" + std::to_string(1'000'000 + i); };
  const auto cached = [&] {
    return budget.used(MemoryUse::kPageCache) + budget.used(MemoryUse::kValueCache) +
           budget.used(MemoryUse::kTable);
  };
  // Flushes come so late that there are as many memtables as there may be.
  const auto write_all = [&] {
    for (int i = 0; i < kCount; ++i) set(*engine, key_of(i), noise(400, static_cast<uint64_t>(i)));
  };
  write_all();
  ASSERT_GT(budget.used(MemoryUse::kMemtable), 3 * plan.memtable_bytes);
  ASSERT_TRUE(engine->wait_for_background().ok());
  let_pass(std::chrono::milliseconds(3000));
  EXPECT_LE(budget.used(MemoryUse::kMemtable), plan.memtable_bytes);

  for (int i = 0; i < 2 * kCount; ++i) {
    const EpochGuard guard;
    FoundEntry found;
    ASSERT_TRUE(engine->find(key_of(i / 2), nullptr, &found).ok());
  }
  EXPECT_GT(cached(), plan.cache_bytes + plan.memtable_bytes);
  write_all();
  EXPECT_LE(cached(), plan.cache_bytes + plan.memtable_bytes / 8);
  EXPECT_LE(budget.used(), kBudget + kBudget / 10);
}

TEST_F(EngineUpkeep, FlushedMemtablesAreFreedWhileMaintenanceIsBusy) {
  const auto engine = open();
  const MemoryPlan plan(*options_.memory_budget);
  std::size_t most = 0;
  engine->submit_maintenance([&] {
    for (int i = 0; i < 5; ++i) {
      fill(*engine, "key", 100);
      most = std::max(most, engine->memory_budget().used(MemoryUse::kMemtable));
    }
  });
  env_.run_background();
  EXPECT_GT(most, 0u);
  EXPECT_LT(most, 3 * plan.memtable_bytes);
}

TEST_F(EngineUpkeep, WhatIsReadBeforeItsTableIsInMemoryIsNotKeptTwice) {
  constexpr int kCount = 50'000;
  options_.memory_budget = kRoomForAllTables;
  fill(*open(), "key", kCount);
  const auto engine = open();
  int count = 0;
  for (const auto cursor = engine->new_cursor({}, nullptr); cursor->valid(); cursor->next()) {
    ++count;
  }
  EXPECT_EQ(count, kCount);
  ASSERT_GT(engine->statistics().page_cache_misses, 0u);
  let_pass(std::chrono::milliseconds(100));
  const uint64_t resident = engine->statistics().resident_table_bytes;
  ASSERT_GT(resident, kCount * 900u);
  EXPECT_LT(engine->memory_budget().used(MemoryUse::kPageCache), resident / 2);
}

TEST_F(EngineUpkeep, LargeValuesThatAreReadBeforeTheirFilesAreInMemoryAreNotKeptTwice) {
  constexpr int kCount = 3000;
  constexpr std::size_t kBytes = 16'000;
  options_.memory_budget = std::size_t{1} << 30;
  auto engine = open();
  for (int i = 0; i < kCount; ++i) set(*engine, std::to_string(i), std::string(kBytes, 'v'));
  ASSERT_TRUE(engine->flush().ok());
  engine.reset();
  engine = open();
  for (int i = 0; i < 2 * kCount; ++i) {
    const EpochGuard guard;
    FoundEntry found;
    ASSERT_TRUE(engine->find(std::to_string(i / 2), nullptr, &found).ok());
  }
  ASSERT_GT(engine->statistics().value_cache_misses, uint64_t{kCount});
  EXPECT_LT(engine->statistics().value_cache_bytes, kCount * kBytes / 2);
}

TEST_F(EngineUpkeep, WhatARangeLeftNoRoomForComesIntoMemoryWhenItEnds) {
  options_.memory_budget = std::size_t{64} << 20;
  const std::size_t room = MemoryPlan(*options_.memory_budget).cache_bytes;
  const auto count = static_cast<int>(room / 900 / 5 * 3);
  const auto engine = open();
  const auto set_all = [&] {
    fill(*engine, "key", count);
    ASSERT_TRUE(engine->compact().ok());
  };
  const auto pages_asked_for = [&] {
    const Statistics statistics = engine->statistics();
    return statistics.page_cache_hits + statistics.page_cache_misses;
  };
  const auto is_in_memory = [&] {
    let_pass(std::chrono::milliseconds(3000));
    const uint64_t before = pages_asked_for();
    for (const auto cursor = engine->new_cursor({}, nullptr); cursor->valid();) cursor->next();
    return pages_asked_for() == before;
  };
  set_all();
  ASSERT_TRUE(is_in_memory());
  auto cursor = engine->new_cursor({}, nullptr);
  set_all();
  ASSERT_FALSE(is_in_memory());
  cursor.reset();
  EXPECT_TRUE(is_in_memory());
}

TEST_F(EngineUpkeep, TablesThatHaveRoomButCouldNotBeLoadedHaveTheCache) {
  constexpr int kCount = 50'000;
  options_.memory_budget = kRoomForAllTables;
  options_.compression = Compression::kNone;
  fill(*open(), "key", kCount);
  for (const std::string& file : env_.files_below("db")) {
    if (!file.ends_with(".table")) continue;
    ASSERT_TRUE(env_.flip_bit(file, (kPageBytes + 1000) * 8).ok());
  }
  const auto engine = open();
  let_pass(std::chrono::milliseconds(100));
  int sound = 0;
  for (int i = 0; i < kCount; ++i) {
    const EpochGuard guard;
    FoundEntry found;
    sound += engine->find("key" + std::to_string(1000 + i), nullptr, &found).ok();
  }
  EXPECT_GT(sound, kCount - 100);
  EXPECT_GT(engine->statistics().page_cache_bytes, kCount * 800u);
}

TEST_F(EngineUpkeep, AValueThatIsReadOftenIsCachedBehindEachFlush) {
  options_.memory_budget = std::size_t{64} << 20;
  const auto engine = open();
  for (uint64_t i = 0; i < 6000; ++i) set(*engine, "cold" + std::to_string(i), noise(10'000, i));
  for (uint64_t round = 0; round < 10; ++round) {
    set(*engine, "hot", noise(2000, round));
    ASSERT_TRUE(engine->flush().ok());
    const EpochGuard guard;
    FoundEntry found;
    ASSERT_TRUE(engine->find("hot", nullptr, &found).ok());
    EXPECT_EQ(found.value, noise(2000, round));
  }
  EXPECT_EQ(engine->statistics().value_cache_misses, 1u);
  EXPECT_GT(engine->statistics().value_cache_hits, 4u) << "others lay in files that are in memory";
}

TEST_F(EngineUpkeep, ValuesThatAMergeMovesDoNotFillTheCache) {
  options_.memory_budget = std::size_t{64} << 20;
  const auto engine = open();
  const auto key_of = [](uint64_t i) { return "cold" + std::to_string(i); };
  for (uint64_t i = 0; i < 9000; ++i) set(*engine, key_of(i), noise(10'000, i));
  for (uint64_t i = 0; i < 9000; i += 2) set(*engine, key_of(i), "small");
  ASSERT_TRUE(engine->compact().ok());
  ASSERT_GT(engine->statistics().value_cache_misses, 1000u) << "it has read them";
  EXPECT_LT(engine->statistics().value_cache_bytes, 4'000'000u);
}

TEST_F(EngineUpkeep, WhatIsInItsMemoryLeavesASystemCacheThatHasNoRoom) {
  fill(*open(), "key", 100);
  const auto engine = open();
  let_pass(std::chrono::milliseconds(100));
  ASSERT_GT(engine->statistics().resident_table_bytes, 0u);
  EXPECT_TRUE(env_.uncached().contains(file_with(".table")));
}

TEST_F(EngineUpkeep, KeysThatATableLacksAreSeldomLookedForInItsFile) {
  options_.memory_budget = std::size_t{64} << 20;
  const auto count_pages_read = [](Engine& engine) {
    const auto statistics = engine.statistics();
    return statistics.page_cache_hits + statistics.page_cache_misses;
  };
  const auto look = [&](Engine& engine) {
    ASSERT_TRUE(engine.wait_for_background().ok());
    let_pass(std::chrono::milliseconds(100));
    EXPECT_LT(engine.statistics().resident_table_bytes, 1'000'000u);
    const uint64_t before = count_pages_read(engine);
    for (int i = 0; i < 1000; ++i) {
      const EpochGuard guard;
      FoundEntry found;
      const std::string absent = "key" + std::to_string(1'000'000 + i) + "?";
      ASSERT_TRUE(engine.find(absent, nullptr, &found).is(StatusCode::kNotFound));
    }
    EXPECT_LT(count_pages_read(engine) - before, 500u);
  };
  {
    const auto engine = open();
    for (int i = 0; i < 200'000; ++i) {
      set(*engine, "key" + std::to_string(1'000'000 + i), noise(400, static_cast<uint64_t>(i)));
      if (i % 100 == 0) env_.run_background();
    }
    look(*engine);
  }
  look(*open());

  // Damage of an index that only a filter was wanted from is no business of writers.
  const std::string table = file_with(".table");
  const uint64_t bytes = env_.open_file(table, {}).value()->size().value();
  ASSERT_TRUE(env_.flip_bit(table, (bytes - kPageBytes + 1000) * 8).ok());
  const auto engine = open();
  let_pass(std::chrono::milliseconds(100));
  EXPECT_TRUE(engine->wait_for_background().ok());
}

}  // namespace
}  // namespace ashlar
