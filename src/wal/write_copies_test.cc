#include "wal/write_copies.h"

#include <gtest/gtest.h>

#include <string>

#include "base/limits.h"

namespace ashlar {
namespace {

class WriteCopiesTest : public testing::Test {
 protected:
  WriteCopiesTest() { copies_.suit_ring(kMaximumLogRingBytes, nullptr); }

  // How many of so many writes go from a copy, where they take so long either way.
  int copied_of(int writes, uint64_t straight_ns, uint64_t copied_ns) {
    int copied = 0;
    for (int i = 0; i < writes; ++i) {
      const bool is_copy = copies_.source_of(blocks_).data() != blocks_.data();
      copies_.note_written(is_copy ? copied_ns : straight_ns);
      copied += is_copy ? 1 : 0;
    }
    return copied;
  }

  WriteCopies copies_;
  std::string blocks_ = std::string(64 << 10, 'b');
};

TEST_F(WriteCopiesTest, MostWritesGoTheQuickerWayAlsoWhenThatChanges) {
  EXPECT_GT(copied_of(400, 3000, 1000), 360);
  copied_of(200, 1000, 3000);
  EXPECT_LT(copied_of(400, 1000, 3000), 20);
}

TEST_F(WriteCopiesTest, ACopyThatGainsNextToNothingIsNotMade) {
  EXPECT_LT(copied_of(400, 1000, 990), 40);
}

TEST_F(WriteCopiesTest, AStallOfTheDeviceChangesNothing) {
  copied_of(200, 3000, 1000);
  copied_of(32, 3000, 1'000'000'000);
  EXPECT_GE(copied_of(32, 3000, 1000), 31);
}

TEST_F(WriteCopiesTest, ACopyHasTheFirstOfTheBlocks) {
  copied_of(20, 3000, 1000);
  std::string blocks(3 << 20, 0);
  for (std::size_t i = 0; i < blocks.size(); ++i) blocks[i] = static_cast<char>(i % 251);
  const std::string_view copy = copies_.source_of(blocks);
  ASSERT_NE(copy.data(), blocks.data());
  EXPECT_EQ(copy.size() % kPageBytes, 0u);
  EXPECT_TRUE(!copy.empty() && blocks.starts_with(copy));
}

TEST_F(WriteCopiesTest, ShortWritesAndThoseOfASmallRingAreNeverCopied) {
  blocks_.resize(kPageBytes);
  EXPECT_EQ(copied_of(50, 3000, 1000), 0);
  blocks_.resize(64 << 10);
  copies_.suit_ring(kMinimumLogRingBytes, nullptr);
  EXPECT_EQ(copied_of(50, 3000, 1000), 0);
}

}  // namespace
}  // namespace ashlar
