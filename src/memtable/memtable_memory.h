// The memory of memtables, which goes from those that ended to those that begin.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>
#include <vector>

#include "base/huge_buffer.h"

namespace ashlar {

// A memtable is filled from end to end within a fraction of a second, and memory that is touched
// for the first time costs more than all else that a write does: it is not given back meanwhile.
//
// Ownership: must outlive the memtables that use it.
// Threads:   any.
class MemtableMemory {
 public:
  struct Piece {
    HugeBuffer arena{};
    HugeBuffer index{};             // zeros
    std::size_t touched = 0;        // bytes of the arena whose pages are there
    bool index_is_touched = false;  // its pages are there
  };

  // Keeps nothing.
  explicit MemtableMemory(MemoryBudget* budget) : MemtableMemory(0, 0, budget) {}
  // Keeps the memory of memtables that were made with `capacity` bytes, while there are no more
  // than `most` of them, those in use among them.
  MemtableMemory(std::size_t capacity, std::size_t most, MemoryBudget* budget);

  // For a memtable of any capacity; what the arena holds is left from its last use. If nothing is
  // kept, it is memory in the pages that are the first at hand. kOutOfMemory.
  Result<Piece> take(std::size_t capacity, std::size_t arena_bytes, std::size_t index_bytes);
  // From the budget's shared memory, which is never kept. kOutOfMemory.
  Result<Piece> take_shared(std::size_t arena_bytes, std::size_t index_bytes) const;
  // Zeros for a GrowingIndex, which are given back by themselves; none if there is no memory, as it
  // can do without.
  HugeBuffer take_small_index(std::size_t bytes) const {
    auto small = HugeBuffer::allocate(bytes, MemoryUse::kMemtable, budget_, PageSize::kSmall);
    return small.ok() ? std::move(small).value() : HugeBuffer();
  }
  // May be null.
  MemoryBudget* budget() const { return budget_; }
  // Takes back what take() gave for `capacity`; an empty piece if that has been freed.
  void give_back(std::size_t capacity, Piece piece);

  // Gives back to the system what has been kept ever since the last call, but for `spare` pieces;
  // with 0 all that is kept.
  void trim(std::size_t spare);

  // For times when nobody writes: makes what is kept in small pages anew in huge ones, which are
  // faster to look into, and takes as many of them as have been in use. Ends as soon as `go_on`
  // says so, which is asked every few milliseconds.
  void use_huge_pages(const std::function<bool()>& go_on);

 private:
  Result<Piece> allocate(std::size_t arena_bytes, std::size_t index_bytes,
                         PageSize index_pages) const;
  // A kept one whose index, or most of what was used of its arena, is in small pages. Its arena is
  // empty if there is none.
  Piece take_small();

  const std::size_t capacity_;
  const std::size_t most_;
  MemoryBudget* const budget_;
  std::mutex mutex_;
  std::vector<Piece> kept_;      // guarded by mutex_, as are
  std::size_t in_use_ = 0;       // of the usual capacity
  std::size_t fewest_kept_ = 0;  // since the last trim()
};

}  // namespace ashlar
