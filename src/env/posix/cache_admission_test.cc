#include "env/posix/cache_admission.h"

#include <gtest/gtest.h>

#include <memory>
#include <random>

namespace ashlar {
namespace {

constexpr uint64_t kMemory = uint64_t{512} << 20;

class CacheAdmissionTest : public testing::Test {
 protected:
  bool admits(uint64_t file, uint64_t offset, std::size_t bytes = 1000) {
    return admission_->admits(file, offset, bytes);
  }
  // Of so many pages, anywhere in a file of that length.
  int count_admitted(int pages, uint64_t file_bytes) {
    int admitted = 0;
    for (int i = 0; i < pages; ++i) admitted += admits(1, random_() % file_bytes);
    return admitted;
  }

  const std::unique_ptr<CacheAdmission> admission_ = std::make_unique<CacheAdmission>();
  std::mt19937_64 random_{1};
};

TEST_F(CacheAdmissionTest, AdmitsAllWhileMemoryIsUnusedOrNothingIsKnown) {
  EXPECT_EQ(count_admitted(100, 100 * kMemory), 100);
  admission_->note_memory(kMemory, 0);
  EXPECT_FALSE(admission_->admits_all());
  admission_->note_memory(kMemory, kMemory / 8);
  EXPECT_TRUE(admission_->admits_all());
  admission_->note_memory(0, 0);
  EXPECT_EQ(count_admitted(100, 100 * kMemory), 100);
}

TEST_F(CacheAdmissionTest, HasRoomOnlyInMemoryThatIsKnownToBeUnused) {
  EXPECT_FALSE(admission_->take_room(1));
  admission_->note_memory(kMemory, kMemory / 2);
  EXPECT_TRUE(admission_->take_room(kMemory / 4));
  EXPECT_FALSE(admission_->take_room(kMemory / 4)) << "a little always stays unused";
  admission_->note_memory(kMemory, kMemory / 2);
  EXPECT_TRUE(admission_->take_room(kMemory / 4));
  admission_->note_memory(kMemory, 0);
  EXPECT_FALSE(admission_->take_room(1));
}

TEST_F(CacheAdmissionTest, AdmitsToFullMemoryWhatLiesNearAnEarlierMiss) {
  admission_->note_memory(kMemory, 0);
  EXPECT_FALSE(admits(1, 0));
  EXPECT_TRUE(admits(1, 0));
  EXPECT_TRUE(admits(1, 5000));
  EXPECT_FALSE(admits(2, 0)) << "another file";
  EXPECT_FALSE(admits(1, 1 << 20));
}

TEST_F(CacheAdmissionTest, AmongOthersASmallPieceTakesOneMissMoreThanALargeOne) {
  admission_->note_memory(kMemory, 0);
  for (int earlier = 0; earlier < 4; ++earlier) {
    EXPECT_EQ(admits(1, 0, 4096), earlier >= 2);
    EXPECT_EQ(admits(2, 0, 4097), earlier >= 1);
  }
}

TEST_F(CacheAdmissionTest, AdmitsLittleOfMuchMoreThanMemoryAndMostOfWhatFitsIn) {
  admission_->note_memory(kMemory, 0);
  EXPECT_LT(count_admitted(100'000, 10 * kMemory), 1'000);
  EXPECT_GT(count_admitted(100'000, kMemory / 10), 80'000);
}

}  // namespace
}  // namespace ashlar
