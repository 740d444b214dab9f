#include "memtable/growing_index.h"

#include <gtest/gtest.h>
#include <sys/mman.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/hash.h"

namespace ashlar {
namespace {

constexpr std::size_t kExpected = 100'000;

HugeBuffer zeros(std::size_t bytes) {
  return HugeBuffer::allocate(bytes, MemoryUse::kMemtable, nullptr, PageSize::kSmall).value();
}

std::unique_ptr<GrowingIndex> make_index(bool whole_is_warm = false) {
  const std::size_t small = GrowingIndex::small_bytes(kExpected);
  EXPECT_GT(small, 0u);
  return std::make_unique<GrowingIndex>(
      kExpected, GrowingIndex::Memory{zeros(GrowingIndex::whole_bytes(kExpected)), whole_is_warm,
                                      whole_is_warm ? HugeBuffer() : zeros(small)});
}

// Record n is that of a key whose hash is this.
uint64_t hash_of(RecordNumber record) {
  return hash_key(std::to_string(record));
}

struct Records {
  static uint64_t hash_of(RecordNumber record) { return ashlar::hash_of(record); }
  static void prefetch(RecordNumber) {}
};

void put(GrowingIndex* index, RecordNumber record) {
  index->put(
      hash_of(record), record, [&](RecordNumber other) { return other == record; },
      [](RecordNumber previous) { EXPECT_EQ(previous, 0u); }, Records());
}

RecordNumber find(const GrowingIndex& index, RecordNumber record) {
  return index.find(hash_of(record), [&](RecordNumber other) { return other == record; });
}

TEST(GrowingIndex, ThatExpectsFewKeysTakesThePagesOfTheSmallOneAlone) {
  HugeBuffer small = zeros(GrowingIndex::small_bytes(kExpected));
  char* const page = small.data() + 4096;
  GrowingIndex index(kExpected,
                     {zeros(GrowingIndex::whole_bytes(kExpected)), false, std::move(small)});
  index.expect(index.small_keys());
  unsigned char is_there = 0;
  ASSERT_EQ(mincore(page, 4096, &is_there), 0);
  EXPECT_TRUE(is_there & 1);
  EXPECT_FALSE(index.pages_are_taken());
}

TEST(GrowingIndex, FindsTheSameBehindGrowing) {
  const auto index = make_index();
  for (RecordNumber record = 1; record <= kExpected; ++record) {
    ASSERT_TRUE(index->has_room(1));
    put(index.get(), record);
    ASSERT_EQ(find(*index, record), record);
  }
  for (RecordNumber record = 1; record <= kExpected; ++record) {
    ASSERT_EQ(find(*index, record), record);
  }
  EXPECT_EQ(find(*index, kExpected + 1), 0u);
}

TEST(GrowingIndex, LeavesTheWholeOnesPagesAloneWhileItIsSmall) {
  const auto index = make_index();
  for (RecordNumber record = 1; record <= 1000; ++record) put(index.get(), record);
  EXPECT_FALSE(index->take_memory().second);
  const auto grown = make_index();
  for (RecordNumber record = 1; record <= 20'000; ++record) put(grown.get(), record);
  const auto [memory, is_warm] = grown->take_memory();
  EXPECT_TRUE(is_warm);
  for (std::size_t i = 0; i < memory.size(); ++i) ASSERT_EQ(memory.data()[i], 0) << i;
}

TEST(GrowingIndex, IsWholeFromTheStartForMoreKeysThanASmallOneTakes) {
  for (const bool are_more : {false, true}) {
    const auto index = make_index();
    index->expect(index->small_keys() + (are_more ? 1 : 0));
    put(index.get(), 1);
    EXPECT_EQ(find(*index, 1), 1u);
    EXPECT_EQ(index->take_memory().second, are_more);
  }
}

TEST(GrowingIndex, StaysSmallForLongerWhileTheWholeOnesPagesAreNotThere) {
  const auto index = make_index();
  const auto twice = static_cast<RecordNumber>(2 * index->small_keys());
  for (RecordNumber record = 1; record <= twice; ++record) put(index.get(), record);
  EXPECT_FALSE(index->take_memory().second);
}

TEST(GrowingIndex, GrowsOnceThePagesAreThereOrNeverIsSmall) {
  const auto grows_within = [](GrowingIndex* index, RecordNumber from, RecordNumber to) {
    struct Counting : Records {
      void prefetch(RecordNumber) const { ++*copied; }
      int* copied;
    };
    int copied = 0;
    for (RecordNumber record = from; record <= to; ++record) {
      index->put(
          hash_of(record), record, [](RecordNumber) { return false; }, [](RecordNumber) {},
          Counting{{}, &copied});
    }
    return copied > 0;
  };
  const auto index = make_index();
  EXPECT_FALSE(grows_within(index.get(), 1, 8000));
  index->take_pages();
  EXPECT_TRUE(grows_within(index.get(), 8001, 8001));
  const auto whole = make_index();
  whole->expect(50'000);
  EXPECT_FALSE(grows_within(whole.get(), 1, 50'000));
  EXPECT_EQ(find(*whole, 77), 77u);
}

// [HASH-4]
TEST(GrowingIndex, ReadersFindEveryRecordWhileItGrows) {
  const auto index = make_index();
  std::atomic<RecordNumber> visible{0};
  std::vector<std::thread> readers;
  for (int i = 0; i < 2; ++i) {
    readers.emplace_back([&, i] {
      for (RecordNumber turn = static_cast<RecordNumber>(i);; ++turn) {
        const RecordNumber newest = visible.load(std::memory_order_acquire);
        if (newest > 0) {
          const RecordNumber record = turn % newest + 1;
          ASSERT_EQ(find(*index, record), record);
          ASSERT_EQ(find(*index, newest), newest);
        }
        if (newest == 20'000) return;
      }
    });
  }
  for (RecordNumber record = 1; record <= 20'000; ++record) {
    put(index.get(), record);
    visible.store(record, std::memory_order_release);
  }
  for (std::thread& reader : readers) reader.join();
}

}  // namespace
}  // namespace ashlar
