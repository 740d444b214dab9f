// One number of bytes for everything, and who has taken how much of it.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <memory>

#include "base/shared_memory.h"
#include "base/spare_memory.h"

namespace ashlar {

enum class MemoryUse : unsigned char {
  kMemtable,
  kLog,    // the mapped ring
  kTable,  // tables and value files held whole
  kPageCache,
  kValueCache,
  kCompaction,  // buffers of flushes, merges and scans over files
  kQuery,       // of sorting and grouping
  kMetadata,    // bounds of tables and partitions, and range tombstones; cannot be evicted
  kCount,
};

// Accounting: who reserves more than is left decides what to do without. Besides, it has the
// memory that is between two uses.
//
// Threads: any.
class MemoryBudget {
 public:
  explicit MemoryBudget(std::size_t total)
      : total_(total), spare_memory_(std::min(total / 16, kMostSpareBytes), *this) {}

  // Takes the bytes if they are there.
  bool try_reserve(MemoryUse use, std::size_t bytes);
  // Takes them in any case, for what can't be done without and is bounded elsewhere.
  void reserve(MemoryUse use, std::size_t bytes);
  void release(MemoryUse use, std::size_t bytes);

  std::size_t total() const { return total_; }
  // Memory beyond total() that the host lends for now. No fixed size may be derived from it.
  std::size_t extra() const { return extra_.load(std::memory_order_relaxed); }
  void set_extra(std::size_t bytes) { extra_.store(bytes, std::memory_order_relaxed); }
  std::size_t limit() const { return total_ + extra(); }
  std::size_t used() const { return used_.load(std::memory_order_relaxed); }
  std::size_t used(MemoryUse use) const {
    return by_use_[static_cast<std::size_t>(use)].load(std::memory_order_relaxed);
  }
  SpareMemory& spare_memory() { return spare_memory_; }
  // From now on memtables and images come from shared_memory(). One thread at a time.
  Status begin_sharing();
  // Null before that.
  SharedMemory* shared_memory() const { return shared_.load(std::memory_order_acquire); }

 private:
  static constexpr std::size_t kMostSpareBytes = std::size_t{256} << 20;

  const std::size_t total_;
  std::atomic<std::size_t> extra_{0};
  std::atomic<std::size_t> used_{0};
  std::array<std::atomic<std::size_t>, static_cast<std::size_t>(MemoryUse::kCount)> by_use_{};
  std::unique_ptr<SharedMemory> shared_owner_;
  std::atomic<SharedMemory*> shared_{nullptr};
  SpareMemory spare_memory_;  // last, as its end releases what it has
};

}  // namespace ashlar
