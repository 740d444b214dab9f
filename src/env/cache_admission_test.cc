#include "env/cache_admission.h"

#include <gtest/gtest.h>

#include <memory>
#include <random>

namespace ashlar {
namespace {

constexpr uint64_t kMemory = uint64_t{512} << 20;

class CacheAdmissionTest : public testing::Test {
 protected:
  // Of so many pages, anywhere in a file of that length.
  int count_admitted(int pages, uint64_t file_bytes) {
    int admitted = 0;
    for (int i = 0; i < pages; ++i) admitted += admission_->admits(1, random_() % file_bytes);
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
  EXPECT_FALSE(admission_->admits(1, 0));
  EXPECT_TRUE(admission_->admits(1, 0));
  EXPECT_TRUE(admission_->admits(1, 5000));
  EXPECT_FALSE(admission_->admits(2, 0)) << "another file";
  EXPECT_FALSE(admission_->admits(1, 1 << 20));
}

TEST_F(CacheAdmissionTest, AdmitsLittleOfMuchMoreThanMemoryAndMostOfWhatFitsIn) {
  admission_->note_memory(kMemory, 0);
  EXPECT_LT(count_admitted(100'000, 10 * kMemory), 6'000);
  EXPECT_GT(count_admitted(100'000, kMemory / 10), 80'000);
}

}  // namespace
}  // namespace ashlar
