#include "base/spare_memory.h"

#include <gtest/gtest.h>

#include "base/huge_buffer.h"

namespace ashlar {
namespace {

constexpr std::size_t kPiece = std::size_t{4} << 20;

HugeBuffer take(MemoryBudget* budget, std::size_t bytes = kPiece) {
  return HugeBuffer::allocate_used(bytes, MemoryUse::kTable, budget).value();
}

TEST(SpareMemory, IsUsedAgainAndCounted) {
  MemoryBudget budget(kPiece * 64);
  const char* data = nullptr;
  {
    HugeBuffer buffer = take(&budget);
    buffer.data()[5] = 'x';
    data = buffer.data();
    EXPECT_EQ(budget.used(MemoryUse::kTable), kPiece);
  }
  EXPECT_EQ(budget.used(MemoryUse::kTable), 0u);
  EXPECT_EQ(budget.used(), kPiece);
  {
    const HugeBuffer buffer = take(&budget);
    EXPECT_EQ(buffer.data(), data);
    EXPECT_EQ(buffer.data()[5], 'x');
    EXPECT_EQ(budget.used(), kPiece);
    const HugeBuffer other = take(&budget);
    EXPECT_NE(other.data(), data);
    EXPECT_EQ(budget.used(MemoryUse::kTable), 2 * kPiece);
  }
  budget.spare_memory().drop();
  EXPECT_EQ(budget.used(), 0u);
}

TEST(SpareMemory, IsASixteenthOfTheBudgetAtMost) {
  MemoryBudget budget(kPiece * 16 * 3);
  std::vector<HugeBuffer> buffers;
  for (int i = 0; i < 10; ++i) buffers.push_back(take(&budget));
  buffers.clear();
  EXPECT_EQ(budget.used(), 3 * kPiece);
}

TEST(SpareMemory, IsOfTheSizeLastAskedFor) {
  MemoryBudget budget(kPiece * 64);
  take(&budget);
  EXPECT_EQ(budget.used(), kPiece);
  take(&budget, 2 * kPiece);
  EXPECT_EQ(budget.used(), 2 * kPiece) << "the smaller piece is gone";
  // Nobody asked for this kind.
  (void)HugeBuffer::allocate(kPiece, MemoryUse::kTable, &budget).value();
  EXPECT_EQ(budget.used(), 2 * kPiece);
}

// An idle database has to know what to move to huge pages.
TEST(SpareMemory, SaysWhatPagesItIsOf) {
  MemoryBudget budget(kPiece * 64);
  for (const PageSize pages : {PageSize::kSmall, PageSize::kHuge}) {
    HugeBuffer::allocate_used(kPiece, MemoryUse::kTable, &budget, pages).value().data()[5] = 'x';
    EXPECT_TRUE(take(&budget).pages() == pages);
    EXPECT_EQ(take(&budget).data()[5], 'x');
    budget.spare_memory().drop();
  }
}

// Memory that is taken otherwise is empty, whatever lay in a buffer of the same size.
TEST(SpareMemory, IsNotForThoseWhoNeedZeros) {
  MemoryBudget budget(kPiece * 64);
  take(&budget).data()[5] = 'x';
  const HugeBuffer buffer = HugeBuffer::allocate(kPiece, MemoryUse::kTable, &budget).value();
  EXPECT_EQ(buffer.data()[5], 0);
}

}  // namespace
}  // namespace ashlar
