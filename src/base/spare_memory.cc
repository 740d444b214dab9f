#include "base/spare_memory.h"

#include <mutex>

#include "base/memory_budget.h"
#include "base/system_pages.h"

namespace ashlar {

SpareMemory::SpareMemory(std::size_t most_bytes, MemoryBudget& budget)
    : most_bytes_(most_bytes), budget_(budget) {
  pieces_.reserve(most_bytes / kLeastBytes);
}

SpareMemory::Piece SpareMemory::take(std::size_t bytes) {
  bool other_size = false;
  Piece piece;
  {
    const std::lock_guard lock(mutex_);
    other_size = size_ != bytes;
    if (!other_size && !pieces_.empty()) {
      piece = pieces_.back();
      pieces_.pop_back();
    }
  }
  if (piece.data != nullptr) budget_.release(MemoryUse::kCompaction, bytes);
  if (other_size) {
    drop();
    const std::lock_guard lock(mutex_);
    if (pieces_.empty()) size_ = bytes;
  }
  return piece;
}

bool SpareMemory::keep(Piece piece, std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  if (bytes != size_ || bytes < kLeastBytes || (pieces_.size() + 1) * bytes > most_bytes_ ||
      !budget_.try_reserve(MemoryUse::kCompaction, bytes)) {
    return false;
  }
  pieces_.push_back(piece);
  return true;
}

void SpareMemory::drop() {
  while (true) {
    Piece piece;
    std::size_t bytes = 0;
    {
      const std::lock_guard lock(mutex_);
      if (pieces_.empty()) {
        size_ = 0;
        return;
      }
      piece = pieces_.back();
      pieces_.pop_back();
      bytes = size_;
    }
    budget_.release(MemoryUse::kCompaction, bytes);
    unmap_pages(piece.data, bytes);
  }
}

}  // namespace ashlar
