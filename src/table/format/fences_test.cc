#include "table/format/fences.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

namespace ashlar {
namespace {

// As they lie in a table: 511 in a page, which ends with a checksum.
std::string in_pages(const std::vector<uint64_t>& fences) {
  std::string pages((fences.size() / kFencesPerPage + 1) * kPageBytes, '\xff');
  for (std::size_t i = 0; i < fences.size(); ++i) {
    store(pages.data() + i / kFencesPerPage * kPageBytes + i % kFencesPerPage * 8, fences[i]);
  }
  return pages;
}

void expect_all_found(const std::vector<uint64_t>& fences) {
  const std::string pages = in_pages(fences);
  MemoryBudget budget(1 << 20);
  const FenceSamples samples(pages.data(), static_cast<uint32_t>(fences.size()), &budget);
  EXPECT_GT(budget.used(MemoryUse::kTable), 0u);
  const auto expect_found = [&](uint64_t wanted) {
    const auto place = std::lower_bound(fences.begin(), fences.end(), wanted) - fences.begin();
    const FenceStretch stretch = samples.find(pages.data(), wanted);
    ASSERT_LE(stretch.count, 32u);
    ASSERT_EQ(stretch.search(wanted), place) << wanted << " among " << fences.size();
    ASSERT_EQ(fence_at(pages.data(), stretch.first), fences[stretch.first]);
  };
  for (const uint64_t fence : fences) {
    expect_found(fence);
    expect_found(fence + 1);
    expect_found(fence - 1);
  }
  expect_found(0);
  expect_found(UINT64_MAX);
}

TEST(Fences, AreFoundWhateverTheirNumber) {
  for (const std::size_t count :
       {1, 2, 31, 32, 33, 480, 481, 510, 511, 512, 543, 544, 1022, 1023, 1500}) {
    std::vector<uint64_t> fences(count);
    for (std::size_t i = 0; i < count; ++i) fences[i] = 10 + 3 * i;
    expect_all_found(fences);
  }
}

TEST(Fences, TheFirstOfManyThatAreTheSameIsFound) {
  std::mt19937_64 random(7);
  for (int round = 0; round < 50; ++round) {
    std::vector<uint64_t> fences(1 + random() % 1'500);
    const uint64_t values = 1 + random() % 40;
    for (uint64_t& fence : fences) fence = 1 + random() % values;
    std::sort(fences.begin(), fences.end());
    expect_all_found(fences);
  }
}

}  // namespace
}  // namespace ashlar
