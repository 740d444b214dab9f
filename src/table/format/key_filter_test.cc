#include "table/format/key_filter.h"

#include <gtest/gtest.h>

#include <random>
#include <vector>

namespace ashlar {
namespace {

struct Keys {
  std::vector<uint64_t> hashes;
  HugeBuffer maplet;
  uint32_t buckets = 0;
};

Keys make_keys(std::size_t count, uint64_t crowded) {
  std::mt19937_64 random(count);
  MapletBuilder builder(nullptr);
  Keys keys;
  for (std::size_t i = 0; i < count; ++i) {
    // Some at home in the last bucket alone, from which they go on into the first.
    const bool in_crowd = i < crowded;
    keys.hashes.push_back(random() | (in_crowd ? uint64_t{0xffffffff} << 32 : 0));
    builder.add(keys.hashes.back(), 4 * (i + 1));
  }
  keys.maplet = builder.build().value();
  keys.buckets = builder.bucket_count();
  return keys;
}

TEST(KeyFilter, HoldsEveryKeyAlsoBehindFullBuckets) {
  for (const std::size_t count : {1, 13, 100, 20'000}) {
    const Keys keys = make_keys(count, count / 10);
    KeyFilter filter(keys.buckets, nullptr);
    filter.prepare(keys.maplet.data());
    ASSERT_TRUE(filter.prepared());
    for (const uint64_t hash : keys.hashes) ASSERT_TRUE(filter.may_hold(hash));
  }
}

TEST(KeyFilter, PassesFewAbsentKeys) {
  constexpr std::size_t kKeys = 100'000;
  const Keys keys = make_keys(kKeys, 0);
  KeyFilter filter(keys.buckets, nullptr);
  filter.prepare(keys.maplet.data());
  std::mt19937_64 random(1);
  std::size_t passed = 0;
  for (std::size_t i = 0; i < kKeys; ++i) passed += filter.may_hold(random());
  EXPECT_LT(passed, kKeys / 8);
}

TEST(KeyFilter, PassesAllKeysBeforeItIsPrepared) {
  EXPECT_TRUE(KeyFilter(1, nullptr).may_hold(5));
  EXPECT_FALSE(KeyFilter(0, nullptr).may_hold(5));
}

TEST(KeyFilter, IsCountedInTheBudget) {
  const Keys keys = make_keys(1000, 0);
  MemoryBudget budget(1 << 20);
  {
    KeyFilter filter(keys.buckets, &budget);
    EXPECT_EQ(budget.used(), 0u);
    filter.prepare(keys.maplet.data());
    EXPECT_EQ(budget.used(MemoryUse::kTable), filter.bytes());
  }
  EXPECT_EQ(budget.used(), 0u);
}

}  // namespace
}  // namespace ashlar
