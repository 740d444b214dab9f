// Tells of most keys that are not in a table that they aren't.
//
// The maplet knows that too, but of millions of keys it is too large for the processor's caches, so
// that asking it means to wait for memory. This is an eighth of it: for each of its buckets a word,
// in which every key sets two of 64 bits (a Bloom filter whose keys each have one block: Putze,
// Sanders and Singler, "Cache-, Hash- and Space-Efficient Bloom Filters", 2007). One absent key in
// ten passes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/memory_budget.h"
#include "base/prefetch.h"
#include "table/format/maplet.h"
#include "table/format/memory_reservation.h"

namespace ashlar {

// Is not stored: it follows from the maplet.
//
// Ownership: the budget, which may be null, must outlive it.
// Threads:   any; prepare() one at a time.
class KeyFilter {
 public:
  // For a maplet of so many buckets.
  KeyFilter(uint32_t bucket_count, MemoryBudget* budget);

  // False if no key of the table has this hash; of every key, if there is one, before prepare().
  // Whoever asks for many keys that are there does not wait for the answer, as the processor
  // guesses it.
  bool may_hold(uint64_t hash) const {
    const uint64_t* const words = words_.load(std::memory_order_acquire);
    if (words == nullptr) return bucket_count_ != 0;
    const uint64_t wanted = bits(maplet_fingerprint(hash));
    return (words[maplet_home(hash, bucket_count_)] & wanted) == wanted;
  }

  // Fetches what may_hold() will look at.
  void prefetch(uint64_t hash) const {
    const uint64_t* const words = words_.load(std::memory_order_acquire);
    if (words != nullptr) prefetch_line(words + maplet_home(hash, bucket_count_));
  }

  // `maplet`: its pages. Without memory for the filter there is none.
  void prepare(const char* maplet);
  bool prepared() const { return words_.load(std::memory_order_acquire) != nullptr; }
  // What it takes when it is prepared.
  std::size_t bytes() const { return bucket_count_ * sizeof(uint64_t); }

 private:
  static uint64_t bits(uint16_t fingerprint) {
    return uint64_t{1} << (fingerprint & 63) | uint64_t{1} << (fingerprint >> 6 & 63);
  }

  std::vector<uint64_t> memory_;
  MemoryReservation reservation_;
  // Last, beside what lookups need of the object behind.
  const uint32_t bucket_count_;
  std::atomic<const uint64_t*> words_{nullptr};
};

}  // namespace ashlar
