#include "memtable/tombstone_layers.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <random>
#include <string>

#include "base/limits.h"

namespace ashlar {
namespace {

TEST(TombstoneLayers, NoneCoverNothing) {
  const TombstoneLayers none;
  EXPECT_TRUE(none.empty());
  EXPECT_EQ(none.size(), 0u);
  EXPECT_EQ(none.covering("k", kMaximumSequence), 0u);
  EXPECT_TRUE(none.merged().empty());
}

TEST(TombstoneLayers, AnswerAsOneSetDoes) {
  std::mt19937 random(5);
  const auto key = [&] { return std::to_string(random() % 50); };
  TombstoneLayers layers;
  std::vector<RangeTombstone> all;
  std::deque<std::vector<RangeTombstone>> bounds;
  for (SequenceNumber sequence = 1; sequence <= 300; ++sequence) {
    std::vector<RangeTombstone> added(1 + random() % 3);
    for (RangeTombstone& each : added) each = {key(), key(), sequence};
    all.insert(all.end(), added.begin(), added.end());
    const auto& kept = bounds.emplace_back(std::move(added));
    layers = TombstoneLayers(layers, {kept.begin(), kept.end()});
    const RangeTombstones whole(all);
    ASSERT_EQ(layers.size(), all.size());
    ASSERT_EQ(layers.merged().all().size(), all.size());
    for (int i = 0; i < 20; ++i) {
      const std::string at = key();
      const SequenceNumber visible = random() % (sequence + 2);
      ASSERT_EQ(layers.covering(at, visible), whole.covering(at, visible)) << at << " " << visible;
    }
  }
}

TEST(TombstoneLayers, CopyEachTombstoneAFewTimes) {
  constexpr std::size_t kCount = 4096;
  TombstoneLayers layers;
  std::deque<RangeTombstone> bounds;
  std::size_t copied = 0;
  std::size_t most_layers = 0;
  for (std::size_t i = 1; i <= kCount; ++i) {
    const std::string from = std::to_string(i);
    layers = TombstoneLayers(layers, {bounds.emplace_back(RangeTombstone{from, from + "x", i})});
    copied += layers.copied();
    most_layers = std::max(most_layers, layers.layers().size());
  }
  EXPECT_LE(copied, 13 * kCount);
  EXPECT_LE(most_layers, 13u);
}

}  // namespace
}  // namespace ashlar
