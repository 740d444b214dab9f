#include "base/memory_budget.h"

#include "base/check.h"
#include "base/try.h"

namespace ashlar {

Status MemoryBudget::begin_sharing() {
  if (shared_owner_ != nullptr) return {};
  ASHLAR_TRY_ASSIGN(shared_owner_, SharedMemory::create());
  shared_ = shared_owner_.get();
  return {};
}

bool MemoryBudget::try_reserve(MemoryUse use, std::size_t bytes) {
  std::size_t used = used_.load(std::memory_order_relaxed);
  const std::size_t allowed = limit();
  do {
    if (bytes > allowed || used > allowed - bytes) return false;
  } while (!used_.compare_exchange_weak(used, used + bytes, std::memory_order_relaxed));
  by_use_[static_cast<std::size_t>(use)].fetch_add(bytes, std::memory_order_relaxed);
  return true;
}

void MemoryBudget::reserve(MemoryUse use, std::size_t bytes) {
  used_.fetch_add(bytes, std::memory_order_relaxed);
  by_use_[static_cast<std::size_t>(use)].fetch_add(bytes, std::memory_order_relaxed);
}

void MemoryBudget::release(MemoryUse use, std::size_t bytes) {
  const std::size_t before = used_.fetch_sub(bytes, std::memory_order_relaxed);
  ASHLAR_CHECK(before >= bytes);
  by_use_[static_cast<std::size_t>(use)].fetch_sub(bytes, std::memory_order_relaxed);
}

}  // namespace ashlar
