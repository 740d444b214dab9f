// Whether blocks go to a segment straight from the ring, or from a copy in huge pages.
//
// The ring's pages may lie all over memory, and a device has to be told of each: one took them at
// 1.3 GB a second, and a copy at 3.5. Another took both at 2.1, so that the copy was a loss of a
// third. Which kind is at hand shows only when both ways are tried.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/huge_buffer.h"
#include "base/memory_budget.h"

namespace ashlar {

// Now and then a write goes the other way than the one before it, and the quicker of the two gets a
// vote: however long a device stalls, that counts once.
//
// Threads: one at a time.
class WriteCopies {
 public:
  // Takes memory for copies if a ring of that size is worth it, and gives back what it had. Without
  // any, blocks are written as they lie. `budget` may be null.
  void suit_ring(std::size_t ring_bytes, MemoryBudget* budget);

  // What to write of `blocks`: all of them, or a copy of the first, valid until the next call.
  std::string_view source_of(std::string_view blocks);
  // That what source_of() gave last is written, `ns` after that call began.
  void note_written(uint64_t ns);

 private:
  bool is_trial() const;

  HugeBuffer copy_;
  std::size_t bytes_ = 0;         // of the write under way; 0 if it is too short to be copied
  bool copied_ = false;           // the same
  uint64_t writes_ = 0;           // that were long enough
  double usual_ns_per_byte_ = 0;  // of the last that was no trial
  int votes_ = 0;                 // above 0: for copies
};

}  // namespace ashlar
