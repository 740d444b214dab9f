// Searching the fences of a table, where they are in memory.
//
// A table has a fence of eight bytes for each data page, and halving all of them looks at a dozen
// places far apart, each of which may have to come from memory. One in 32, side by side, stay in
// the processor's cache. They lead to the four lines in which the search ends, and which can be
// asked for while the same is done for other tables.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/coding.h"
#include "base/memory_budget.h"
#include "base/prefetch.h"
#include "table/format/memory_reservation.h"
#include "table/format/table_format.h"

namespace ashlar {

// `fences`: the first of their pages. Fence 0 is that of page 1.
inline uint64_t fence_at(const char* fences, uint32_t number) {
  return load<uint64_t>(fences + std::size_t{number / kFencesPerPage} * kPageBytes +
                        number % kFencesPerPage * sizeof(uint64_t));
}

// Some fences that lie side by side.
struct FenceStretch {
  const char* fences = nullptr;
  uint32_t first = 0;  // number of the first one
  uint32_t count = 0;

  void prefetch() const { prefetch_lines(fences, count * sizeof(uint64_t)); }
  // Number of the first one that is at least `wanted`, or of the one behind them all.
  uint32_t search(uint64_t wanted) const;
};

// Threads: any; never changes.
class FenceSamples {
 public:
  // Of `count` fences, at least one. `budget` may be null.
  FenceSamples(const char* fences, uint32_t count, MemoryBudget* budget);

  // Those among which a search for `wanted` in all `fences`, the same ones, which may have moved,
  // ends.
  FenceStretch find(const char* fences, uint64_t wanted) const;

 private:
  const uint32_t count_;
  std::vector<uint64_t> samples_;
  MemoryReservation memory_;
};

// The fences of a table that is not in memory, with their samples.
//
// Threads: any; never changes.
class KeptFences {
 public:
  // `pages`: those of `count` fences, at least one. `budget` may be null.
  KeptFences(std::vector<char> pages, uint32_t count, MemoryBudget* budget);

  const char* pages() const { return pages_.data(); }
  const FenceSamples& samples() const { return samples_; }

 private:
  const std::vector<char> pages_;
  const FenceSamples samples_;
  MemoryReservation memory_;
};

}  // namespace ashlar
