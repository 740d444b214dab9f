#include "memtable/memtable_memory.h"

#include <gtest/gtest.h>
#include <sys/mman.h>

#include "memtable/memtable.h"
#include "memtable/memtable_test_support.h"

namespace ashlar {
namespace {

constexpr std::size_t kCapacity = std::size_t{1} << 20;

std::shared_ptr<Memtable> memtable_with(MemtableMemory* memory, std::size_t capacity,
                                        const std::string& key) {
  auto memtable = Memtable::create(capacity, 0, memory).value();
  Operation operation;
  operation.key = key;
  operation.value = "value";
  std::string bytes;
  encode_operation(operation, &bytes);
  memtable->add(1, bytes, operation, hash_key(key));
  return memtable;
}

TEST(MemtableMemory, GoesToTheNextMemtableWithoutWhatItHeld) {
  MemoryBudget budget(std::size_t{1} << 30);
  MemtableMemory memory(kCapacity, 1, &budget);
  const void* arena = nullptr;
  std::size_t used = 0;
  for (int i = 0; i < 3; ++i) {
    const std::string key = "key" + std::to_string(i);
    const auto memtable = memtable_with(&memory, kCapacity, key);
    EntryView entry;
    ASSERT_TRUE(memtable->get(key, hash_key(key), 1, &entry));
    if (arena == nullptr) arena = entry.key.data();
    EXPECT_EQ(static_cast<const void*>(entry.key.data()), arena);
    EXPECT_FALSE(memtable->get("key", hash_key("key"), 1, &entry));
    for (int before = 0; before < i; ++before) {
      const std::string old = "key" + std::to_string(before);
      EXPECT_FALSE(memtable->get(old, hash_key(old), 1, &entry)) << old;
    }
    EXPECT_EQ(memtable->entry_count(), 1u);
    if (used == 0) used = budget.used();
    EXPECT_EQ(budget.used(), used);
  }
  EXPECT_EQ(budget.used(), used) << "what is kept counts";
}

TEST(MemtableMemory, GivesBackWhatNobodyNeededForAWhile) {
  MemoryBudget budget(std::size_t{1} << 30);
  MemtableMemory memory(kCapacity, 4, &budget);
  const auto use_at_once = [&](std::size_t count) {
    std::vector<std::shared_ptr<Memtable>> memtables(count);
    for (auto& memtable : memtables) memtable = memtable_with(&memory, kCapacity, "key");
  };
  use_at_once(4);
  const std::size_t of_one = budget.used() / 4;
  memory.trim(1);
  EXPECT_EQ(budget.used(), 4 * of_one);
  use_at_once(2);
  memory.trim(1);
  EXPECT_EQ(budget.used(), 3 * of_one);
  memory.trim(1);
  EXPECT_EQ(budget.used(), of_one);
  use_at_once(2);
  memory.trim(0);
  EXPECT_EQ(budget.used(), 0u);
}

TEST(MemtableMemory, IsMadeAnewInHugePagesWhenNobodyWrites) {
  constexpr std::size_t kLarge = std::size_t{16} << 20;
  MemoryBudget budget(std::size_t{1} << 30);
  MemtableMemory memory(kLarge, 2, &budget);
  const auto pages_taken = [&] {
    MemtableMemory::Piece piece = memory.take(kLarge, kLarge / 2, kLarge / 4).value();
    const PageSize pages = piece.arena.pages();
    piece.touched = kLarge;  // pages are taken in steps, the last of which may end behind the arena
    memory.give_back(kLarge, std::move(piece));
    return pages;
  };
  EXPECT_EQ(pages_taken(), PageSize::kSmall);
  memory.use_huge_pages([] { return false; });
  EXPECT_EQ(pages_taken(), PageSize::kSmall) << "was told not to";
  const std::size_t used = budget.used();
  memory.use_huge_pages([] { return true; });
  EXPECT_EQ(budget.used(), used);
  MemtableMemory::Piece piece = memory.take(kLarge, kLarge / 2, kLarge / 4).value();
  EXPECT_EQ(piece.arena.pages(), PageSize::kHuge);
  EXPECT_EQ(piece.arena.size(), kLarge / 2);
  EXPECT_EQ(piece.index.size(), kLarge / 4);
  memory.give_back(kLarge, std::move(piece));
  memory.use_huge_pages([] { return true; });  // nothing is left to do
  const auto memtable = memtable_with(&memory, kLarge, "key");
  EntryView entry;
  EXPECT_TRUE(memtable->get("key", hash_key("key"), 1, &entry));
}

TEST(MemtableMemory, LeavesAWriterSmallPagesWhereItHasTakenNoHugeOnes) {
  constexpr std::size_t kLarge = std::size_t{16} << 20;
  constexpr std::size_t kTouched = std::size_t{2} << 20;
  MemtableMemory memory(kLarge, 1, nullptr);
  MemtableMemory::Piece piece = memory.take(kLarge, kLarge / 2, kLarge / 4).value();
  piece.touched = kTouched;
  memory.give_back(kLarge, std::move(piece));
  memory.use_huge_pages([] { return true; });
  piece = memory.take(kLarge, kLarge / 2, kLarge / 4).value();
  ASSERT_EQ(piece.touched, kTouched);
  piece.arena.data()[kTouched] = 'x';
  unsigned char is_there = 0;
  ASSERT_EQ(mincore(piece.arena.data() + 2 * kTouched - 4096, 4096, &is_there), 0);
  EXPECT_EQ(is_there & 1, 0);
}

TEST(MemtableMemory, IsMadeAnewOnceWritersHaveUsedSmallPagesOfIt) {
  constexpr std::size_t kLarge = std::size_t{16} << 20;
  MemtableMemory memory(kLarge, 1, nullptr);
  const auto after_a_pause = [&](std::size_t touched, bool index_is_touched) {
    MemtableMemory::Piece piece = memory.take(kLarge, kLarge / 2, kLarge / 4).value();
    piece.touched = touched;
    piece.index_is_touched = index_is_touched;
    memory.give_back(kLarge, std::move(piece));
    memory.use_huge_pages([] { return true; });
    piece = memory.take(kLarge, kLarge / 2, kLarge / 4).value();
    const std::pair huge_bytes(piece.arena.huge_bytes(), piece.index.huge_bytes());
    memory.give_back(kLarge, std::move(piece));
    return huge_bytes;
  };
  EXPECT_EQ(after_a_pause(0, true).second, kLarge / 4);
  EXPECT_EQ(after_a_pause(kLarge / 8, true).first, kLarge / 8);
  EXPECT_EQ(after_a_pause(kLarge / 2, true).first, kLarge / 2);
}

TEST(MemtableMemory, IsTouchedInWholeStepsWhereverItsLastWriterEnded) {
  constexpr std::size_t kLarge = std::size_t{32} << 20;
  constexpr std::size_t kStep = std::size_t{2} << 20;
  MemtableMemory memory(kLarge, 1, nullptr);
  memtable_with(&memory, kLarge, "key");
  EXPECT_EQ(memory.take(kLarge, 0, 0).value().touched, kStep);
}

TEST(MemtableMemory, KeepsNoMoreThanItMayAndOnlyTheUsualSize) {
  MemoryBudget budget(std::size_t{1} << 30);
  MemtableMemory memory(kCapacity, 2, &budget);
  auto in_use = memtable_with(&memory, kCapacity, "k");
  const std::size_t one = budget.used();
  {
    std::vector<std::shared_ptr<Memtable>> memtables;
    for (int i = 0; i < 4; ++i) memtables.push_back(memtable_with(&memory, kCapacity, "k"));
    memtables.push_back(memtable_with(&memory, 3 * kCapacity, "k"));
  }
  EXPECT_EQ(budget.used(), 2 * one) << "one is in use, another one kept";
  in_use.reset();
  EXPECT_EQ(budget.used(), 2 * one);
  const auto large = memtable_with(&memory, 3 * kCapacity, "k");
  EXPECT_GT(budget.used(), 2 * one + 2 * kCapacity);
}

TEST(MemtableMemory, ThatKeepsNothingGivesAllBack) {
  MemoryBudget budget(std::size_t{1} << 30);
  MemtableMemory memory(&budget);
  memtable_with(&memory, kCapacity, "k");
  EXPECT_EQ(budget.used(), 0u);
}

}  // namespace
}  // namespace ashlar
