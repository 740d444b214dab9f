#include "wal/synced_writes.h"

#include <gtest/gtest.h>

namespace ashlar {
namespace {

TEST(SyncedWrites, SegmentsFollowTheirSizeUpAndDownAgain) {
  SyncedWrites writes;
  const auto note_many = [&](uint64_t bytes) {
    for (int i = 0; i < 1000; ++i) writes.note(bytes);
  };
  note_many(3 * kLogBlockBytes);
  EXPECT_TRUE(writes.want_zeros());
  EXPECT_EQ(writes.segment_bytes(), 8u << 20);
  note_many(100 << 10);
  EXPECT_FALSE(writes.want_zeros());
  note_many(kLogBlockBytes);
  EXPECT_TRUE(writes.want_zeros());
  EXPECT_EQ(writes.segment_bytes(), 4u << 20);
}

TEST(SyncedWrites, OneLargeOneDoesNotEndTheZeros) {
  SyncedWrites writes;
  writes.note(kMaximumSegmentCapacity);
  EXPECT_TRUE(writes.want_zeros());
}

}  // namespace
}  // namespace ashlar
