// How large the log's synced writes have been lately, and what segments suit them
// (docs/internals/decisions/0031-fewer-zeros-for-the-log.md).
#pragma once

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstdint>

#include "wal/log_format.h"

namespace ashlar {

// Threads: any; note() one at a time. Nothing blocks.
class SyncedWrites {
 public:
  // That so many bytes of the log, a block or more, were made durable at once.
  void note(uint64_t bytes) {
    const uint64_t sum = mean_bytes() * (kRemembered - 1) + std::min(bytes, kMostCountedBytes);
    mean_bytes_.store(sum / kRemembered, std::memory_order_relaxed);
  }

  // Whether a segment is better written with zeros first. That saves each synced write a change of
  // the file's metadata, and costs as many bytes as it has.
  bool want_zeros() const { return mean_bytes() <= kMostBytesWorthZeros; }

  // Of a segment that lasts long enough to be worth its making; a power of two. The shorter they
  // are, the sooner one comes back that needs no zeros.
  uint64_t segment_bytes() const { return std::bit_floor(kWritesPerSegment * mean_bytes()); }

 private:
  static constexpr uint64_t kRemembered = 64;  // writes, about
  static constexpr uint64_t kMostBytesWorthZeros = 64 << 10;
  // One large commit among small ones does not leave them without zeros.
  static constexpr uint64_t kMostCountedBytes = 16 * kMostBytesWorthZeros;
  static constexpr uint64_t kWritesPerSegment = 1024;

  uint64_t mean_bytes() const { return mean_bytes_.load(std::memory_order_relaxed); }

  std::atomic<uint64_t> mean_bytes_{kLogBlockBytes};
};

}  // namespace ashlar
