#include "base/recycled.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <memory>
#include <numeric>
#include <thread>
#include <utility>
#include <vector>

#include "base/allocator_test_support.h"

namespace ashlar {
namespace {

struct Thing final : public Recycled<Thing> {
  explicit Thing(int number) : value(number) {}
  int value;
};

TEST(Recycled, GivesTheMemoryOfTheLastObjectToTheNextOne) {
  auto first = std::make_unique<Thing>(1);
  const void* const memory = first.get();
  first.reset();
  const auto second = std::make_unique<Thing>(2);
  EXPECT_EQ(second.get(), memory);
  EXPECT_EQ(second->value, 2);
}

TEST(Recycled, ManyObjectsLiveSideBySide) {
  auto a = std::make_unique<Thing>(1);
  auto b = std::make_unique<Thing>(2);
  auto c = std::make_unique<Thing>(3);
  a.reset();
  b.reset();
  const auto d = std::make_unique<Thing>(4);
  const auto e = std::make_unique<Thing>(5);
  EXPECT_EQ(c->value + d->value + e->value, 12);
}

TEST(Recycled, AnObjectMayBeDroppedByAnotherThread) {
  for (int i = 0; i < 3; ++i) {
    auto thing = std::make_unique<Thing>(i);
    std::thread([moved = std::move(thing)]() mutable { moved.reset(); }).join();
  }
}

TEST(Recycled, SharedObjectsToo) {
  auto first = std::allocate_shared<int>(RecyclingAllocator<int>(), 1);
  const void* const memory = first.get();
  first.reset();
  const auto second = std::allocate_shared<int>(RecyclingAllocator<int>(), 2);
  EXPECT_EQ(second.get(), memory);
  EXPECT_EQ(*second, 2);
}

using Numbers = std::vector<int64_t, RecyclingArrayAllocator<int64_t>>;

TEST(RecyclingArrayAllocator, GivesTheMemoryOfTheLastVectorToTheNextOne) {
  Numbers first(100, 1);
  const void* const memory = first.data();
  Numbers().swap(first);
  const Numbers shorter(70, 2);
  EXPECT_EQ(shorter.data(), memory);
  const Numbers other(70, 3);
  EXPECT_NE(other.data(), memory);
  EXPECT_EQ(shorter.back() + other.back(), 5);
}

// Under AddressSanitizer this also finds memory that is too short for its next vector.
TEST(RecyclingArrayAllocator, EachVectorHasTheRoomItAsksFor) {
  for (const std::size_t size : {3U, 9U, 8U, 20'000U, 5U, 8U, 9U, 64U, 33U, 1U, 64U}) {
    Numbers numbers(size);
    std::iota(numbers.begin(), numbers.end(), 1);
    EXPECT_EQ(std::accumulate(numbers.begin(), numbers.end(), int64_t{0}),
              static_cast<int64_t>(size * (size + 1) / 2));
  }
}

TEST(RecyclingArrayAllocator, AVectorMayBeDroppedByAnotherThread) {
  for (int i = 0; i < 3; ++i) {
    Numbers numbers(50, i);
    std::thread([moved = std::move(numbers)]() mutable { Numbers().swap(moved); }).join();
  }
}

std::size_t bytes_in_use() {
  return *allocated_bytes();
}

// What a thread holds in variables of its own may be dropped when its spares are gone.
TEST(RecyclingArrayAllocator, NothingIsKeptBehindTheEndOfAThread) {
  if (!allocated_bytes()) GTEST_SKIP() << "needs the statistics of glibc's allocator";
  constexpr int kThreads = 100;
  constexpr std::size_t kNumbers = 4096;
  const auto run_threads = [] {
    for (int i = 0; i < kThreads; ++i) {
      std::thread([] {
        thread_local Numbers dropped_last;
        dropped_last.assign(kNumbers, 1);
        const Numbers dropped_first(10, 2);
      }).join();
    }
  };
  run_threads();
  const std::size_t before = bytes_in_use();
  run_threads();
  EXPECT_LT(bytes_in_use(), before + kThreads * kNumbers * sizeof(int64_t) / 2);
}

TEST(Recycled, NothingIsKeptBehindTheEndOfAThread) {
  if (!allocated_bytes()) GTEST_SKIP() << "needs the statistics of glibc's allocator";
  struct Large final : public Recycled<Large> {
    std::array<char, 10'000> bytes{};
  };
  constexpr int kThreads = 100;
  const auto run_threads = [] {
    for (int i = 0; i < kThreads; ++i) {
      std::thread([] {
        thread_local std::unique_ptr<Large> dropped_last;
        dropped_last = std::make_unique<Large>();
        std::make_unique<Large>().reset();
      }).join();
    }
  };
  run_threads();
  const std::size_t before = bytes_in_use();
  run_threads();
  EXPECT_LT(bytes_in_use(), before + kThreads * sizeof(Large) / 2);
}

}  // namespace
}  // namespace ashlar
