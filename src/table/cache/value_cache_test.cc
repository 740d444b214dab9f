#include "table/cache/value_cache.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

#include "base/hash.h"
#include "base/memory_budget.h"

namespace ashlar {
namespace {

constexpr std::size_t kCapacity = std::size_t{16} << 20;
// Of a cache that has room for probation.
constexpr std::size_t kLargeCapacity = 3 * kCapacity;
constexpr auto kMissed = ValueCache::Occasion::kMissed;
constexpr auto kBypassed = ValueCache::Occasion::kBypassed;

// The record of a place: another one for each.
std::string record_of(uint64_t file, uint64_t offset) {
  return std::string(900 + (file * 7 + offset) % 300, static_cast<char>('a' + offset % 26)) +
         std::to_string(file) + "/" + std::to_string(offset);
}

// Records at one offset are versions of one another.
ValueCache::Name name_of(uint64_t file, uint64_t offset) {
  return {hash_key(std::to_string(offset)), file, offset};
}

class ValueCacheTest : public testing::Test {
 protected:
  // What a reader does; whether it was found.
  bool read(uint64_t file, uint64_t offset, ValueCache::Occasion miss = kMissed) {
    std::string record;
    if (cache_.find(name_of(file, offset), &record)) {
      EXPECT_EQ(record, record_of(file, offset));
      return true;
    }
    cache_.offer(name_of(file, offset), miss, {record_of(file, offset)});
    return false;
  }
  // How many of these were found by a reader whose misses pass the system's cache.
  int found_bypassing(uint64_t from, uint64_t to) {
    int found = 0;
    for (uint64_t offset = from; offset < to; ++offset) found += read(1, offset, kBypassed);
    return found;
  }
  void write(uint64_t file, uint64_t offset) {
    cache_.offer(name_of(file, offset), ValueCache::Occasion::kWritten, {record_of(file, offset)});
  }

  MemoryBudget budget_{std::size_t{64} << 20};
  ValueCache cache_{&budget_};
};

TEST_F(ValueCacheTest, KeepsNothingBeforeItHasACapacity) {
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(read(1, 4096));
  EXPECT_EQ(budget_.used(), 0u);
}

TEST_F(ValueCacheTest, KeepsWhatIsMissedASecondTime) {
  cache_.set_capacity(kCapacity);
  EXPECT_FALSE(read(1, 4096));
  EXPECT_FALSE(read(1, 4096));
  EXPECT_TRUE(read(1, 4096));
  EXPECT_FALSE(read(2, 4096)) << "another file's";
  EXPECT_FALSE(read(1, 8192)) << "another place's";
  EXPECT_EQ(cache_.statistics().records, 2u) << "two versions";
  EXPECT_EQ(cache_.statistics().hits, 1u);
  EXPECT_EQ(cache_.statistics().misses, 4u);
}

TEST_F(ValueCacheTest, AScanOverMuchMoreDisplacesNothing) {
  cache_.set_capacity(kCapacity);
  for (int round = 0; round < 5; ++round) {
    for (uint64_t i = 0; i < 5000; ++i) read(1, 4096 + i * 1024);
  }
  for (uint64_t i = 0; i < 100'000; ++i) read(2, 4096 + i * 1024);
  int kept = 0;
  for (uint64_t i = 0; i < 5000; ++i) kept += read(1, 4096 + i * 1024);
  EXPECT_GT(kept, 4900);
}

TEST_F(ValueCacheTest, OnceItIsFullItForgetsMissesOfSomeTimesItsCapacity) {
  cache_.set_capacity(kCapacity);
  constexpr uint64_t kRecords = kCapacity / 1000;  // about as many as fit
  uint64_t next = 1'000'000;
  // Of a hundred records, so many are kept at their second miss, behind that of so many others.
  const auto kept_behind = [&](uint64_t others) {
    const uint64_t first = next;
    for (uint64_t i = 0; i < 100 + others; ++i) read(1, next++);
    int kept = 0;
    for (uint64_t i = first; i < first + 100; ++i) kept += !read(1, i) && read(1, i);
    return kept;
  };
  EXPECT_GT(kept_behind(6 * kRecords), 50) << "while there is room";
  for (uint64_t i = 0; i < 4 * kRecords; ++i) read(2, i / 2);
  EXPECT_GT(kept_behind(kRecords), 80);
  EXPECT_LT(kept_behind(6 * kRecords), 10);
}

TEST_F(ValueCacheTest, WhatIsFoundStaysWhenOthersCome) {
  cache_.set_capacity(kCapacity);
  for (int round = 0; round < 2; ++round) {
    for (uint64_t i = 0; i < 1000; ++i) read(1, i * 8);
  }
  // Ten times what there is room for, each twice, and the first thousand again and again.
  for (uint64_t i = 0; i < 160'000; ++i) {
    read(2, i * 8);
    read(2, i * 8);
    read(1, i % 1000 * 8);
  }
  int kept = 0;
  for (uint64_t i = 0; i < 1000; ++i) kept += read(1, i * 8);
  EXPECT_GT(kept, 950);
  EXPECT_LT(cache_.statistics().records, 20'000u);
}

TEST_F(ValueCacheTest, HoldsNoMoreThanItsCapacityAndGivesItBack) {
  cache_.set_capacity(kCapacity);
  for (uint64_t i = 0; i < 40'000; ++i) {
    read(1, i * 8);
    read(1, i * 8);
  }
  EXPECT_LE(budget_.used(MemoryUse::kValueCache), kCapacity);
  EXPECT_GT(budget_.used(MemoryUse::kValueCache), kCapacity * 9 / 10);
  EXPECT_EQ(cache_.statistics().bytes, budget_.used(MemoryUse::kValueCache));

  cache_.set_capacity(kCapacity * 3 / 4);
  EXPECT_LE(budget_.used(MemoryUse::kValueCache), kCapacity * 3 / 4);
  cache_.set_capacity(kCapacity / 2);
  EXPECT_LE(budget_.used(MemoryUse::kValueCache), kCapacity / 2);
  EXPECT_TRUE(read(1, 39'999 * 8)) << "the youngest";
  EXPECT_FALSE(read(1, 30'000 * 8)) << "an old one";
  cache_.set_capacity(kCapacity);
  EXPECT_TRUE(read(1, 39'999 * 8));

  cache_.set_capacity(0);
  EXPECT_EQ(budget_.used(), 0u);
  EXPECT_EQ(cache_.statistics().records, 0u);
  EXPECT_FALSE(read(1, 39'999 * 8));
}

TEST_F(ValueCacheTest, KeepsOfWhatIsWrittenOnlyWhatWasAskedFor) {
  cache_.set_capacity(kCapacity);
  for (uint64_t file = 1; file <= 3; ++file) write(file, 8);
  EXPECT_EQ(cache_.statistics().records, 0u);
  EXPECT_FALSE(read(3, 8));
  write(4, 8);
  EXPECT_TRUE(read(4, 8));
}

TEST_F(ValueCacheTest, WhatIsWrittenAgainAndAgainStaysInTwoVersions) {
  cache_.set_capacity(kCapacity);
  constexpr uint64_t kSubjects = 1000;
  constexpr uint64_t kVersions = 60;  // of four times the capacity
  for (uint64_t i = 0; i < kSubjects; ++i) read(1, i);
  for (uint64_t file = 2; file <= kVersions; ++file) {
    for (uint64_t i = 0; i < kSubjects; ++i) write(file, i);
    for (uint64_t i = 0; i < kSubjects; ++i) ASSERT_TRUE(read(file, i));
  }
  EXPECT_EQ(cache_.statistics().records, 2 * kSubjects);
  EXPECT_TRUE(read(kVersions - 1, 0));
  EXPECT_FALSE(read(kVersions - 2, 0));
  cache_.set_capacity(0);
  EXPECT_EQ(cache_.statistics().records, 0u);
}

TEST_F(ValueCacheTest, ProbationHasAllUnusedRoomAndDisplacesNothingThatWasFound) {
  cache_.set_capacity(kLargeCapacity);
  EXPECT_EQ(found_bypassing(0, 20'000), 0);
  EXPECT_EQ(found_bypassing(0, 20'000), 20'000);
  EXPECT_EQ(cache_.statistics().records, 20'000u);
  EXPECT_EQ(found_bypassing(20'000, 120'000), 0);
  EXPECT_EQ(found_bypassing(0, 20'000), 20'000);
  EXPECT_LE(budget_.used(), kLargeCapacity);
}

TEST_F(ValueCacheTest, ProbationGetsItsShareOfAFullCacheAndNoMore) {
  cache_.set_capacity(kLargeCapacity);
  for (uint64_t i = 0; i < 100'000; ++i) read(1, i / 2);
  found_bypassing(100'000, 150'000);
  EXPECT_EQ(found_bypassing(149'500, 150'000), 500);
  EXPECT_EQ(found_bypassing(15'000, 50'000), 35'000);
}

TEST_F(ValueCacheTest, ProbationGivesWayToOthersAndToASmallerCapacity) {
  cache_.set_capacity(kLargeCapacity);
  found_bypassing(100'000, 150'000);
  for (uint64_t i = 0; i < 30'000; ++i) read(1, i / 2);
  cache_.set_capacity(kLargeCapacity / 2);
  EXPECT_LE(budget_.used(), kLargeCapacity / 2);
  EXPECT_EQ(found_bypassing(0, 15'000), 15'000);
  EXPECT_EQ(found_bypassing(149'500, 150'000), 500);
  cache_.set_capacity(ValueCache::least_capacity());
  for (int time = 0; time < 3; ++time) EXPECT_EQ(read(1, 200'000, kBypassed), time == 2);
  cache_.set_capacity(0);
  EXPECT_EQ(budget_.used(), 0u);
  EXPECT_EQ(cache_.statistics().records, 0u);
}

TEST_F(ValueCacheTest, ALargeRecordIsNotKept) {
  cache_.set_capacity(kCapacity);
  const std::string large(64 << 10, 'x');
  std::string record;
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(cache_.find(name_of(1, 4096), &record));
    cache_.offer(name_of(1, 4096), ValueCache::Occasion::kMissed, {large});
  }
}

TEST_F(ValueCacheTest, ManyThreadsGetWhatIsTheirs) {
  std::atomic<bool> stop{false};
  std::vector<std::thread> threads;
  for (uint64_t thread = 0; thread < 3; ++thread) {
    threads.emplace_back([&, thread] {
      uint64_t state = thread + 1;
      for (int i = 0; i < 20'000; ++i) {
        state = state * 6364136223846793005u + 1442695040888963407u;
        const uint64_t place = (state >> 40) % 3000;
        read((state >> 30) % 5, place * 8, i % 2 == 0 ? kMissed : kBypassed);
      }
    });
  }
  threads.emplace_back([&] {
    for (std::size_t i = 0; !stop.load(); ++i) cache_.set_capacity((i % 4 + 1) << 23);
  });
  for (std::size_t i = 0; i < 3; ++i) threads[i].join();
  stop.store(true);
  threads[3].join();
  // And it still keeps what is read again.
  cache_.set_capacity(kCapacity);
  for (int i = 0; i < 3; ++i) read(1, 8);
  EXPECT_TRUE(read(1, 8));
}

}  // namespace
}  // namespace ashlar
