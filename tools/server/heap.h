// Makes glibc's allocator return freed memory to the system.
#pragma once

#include <malloc.h>

#include <algorithm>
#include <chrono>

namespace ashlar::redis {

// By default glibc raises its thresholds to the largest block that was freed, and each thread's
// arena then keeps tens of MiB after one large reply.
inline void return_large_blocks_to_the_system() {
  constexpr int kLargeBlockBytes = 1 << 20;
  mallopt(M_MMAP_THRESHOLD, kLargeBlockBytes);
  mallopt(M_TRIM_THRESHOLD, 2 * kLargeBlockBytes);
}

inline constexpr std::chrono::seconds kHeapTrimInterval{10};

// Releases the free pages between blocks in use, which glibc keeps, so that each arena would stay
// at its peak size. Returns the time until the next call: a trim locks one arena after another, and
// may take a thousandth of the time.
inline std::chrono::seconds trim_heap() {
  const auto begun = std::chrono::steady_clock::now();
  malloc_trim(0);
  const auto pause = 1000 * (std::chrono::steady_clock::now() - begun);
  return std::clamp(std::chrono::ceil<std::chrono::seconds>(pause), kHeapTrimInterval,
                    30 * kHeapTrimInterval);
}

}  // namespace ashlar::redis
