#include "read/deleted_ranges.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "memtable/memtable_test_support.h"

namespace ashlar {
namespace {

constexpr int kKeys = 40;

std::string key(uint64_t number) {
  return number == kKeys ? "" : std::to_string(10 + number);
}

TEST(DeletedRanges, SpareExactlyTheKeysThatNoneCovers) {
  std::mt19937_64 random(5);
  for (int round = 0; round < 200; ++round) {
    TestMemtable memtable;
    const uint64_t count = random() % 5;
    for (uint64_t i = 1; i <= count; ++i) {
      const uint64_t from = random() % kKeys;
      const uint64_t to = from + 1 + random() % std::min<uint64_t>(8, kKeys - from);
      memtable.del_range(key(from), key(to), i);
    }
    auto view = std::make_shared<ReadView>();
    view->active = memtable.shared();
    auto version = std::make_shared<Version>();
    version->complete();
    view->version = std::move(version);

    DeletedRanges deleted(*view);
    EXPECT_EQ(deleted.empty(), count == 0);
    for (int i = 0; i < 200; ++i) {
      const uint64_t first = random() % kKeys;
      const uint64_t last = first + random() % std::min<uint64_t>(6, kKeys - first);
      bool covered = false;
      for (uint64_t k = first; k <= last; ++k) {
        covered = covered || memtable->range_tombstones().covering(key(k), kMaximumSequence) != 0;
      }
      ASSERT_EQ(deleted.spare(key(first), key(last)), !covered)
          << key(first) << " to " << key(last);
    }
  }
}

}  // namespace
}  // namespace ashlar
