#include "table/format/key_filter.h"

#include <new>

namespace ashlar {

KeyFilter::KeyFilter(uint32_t bucket_count, MemoryBudget* budget)
    : reservation_(MemoryUse::kTable, budget), bucket_count_(bucket_count) {}

void KeyFilter::prepare(const char* maplet) {
  if (prepared() || bucket_count_ == 0) return;
  try {
    memory_.resize(bucket_count_);
  } catch (const std::bad_alloc&) {
    return;
  }
  reservation_.set(bytes());
  // [MAPLET-1] A key may also lie behind its home, if all buckets from there on overflow.
  const auto take_next = [&](uint32_t number) {
    if (!bucket_overflows(maplet + bucket_offset(number))) return false;
    memory_[number] |= memory_[number + 1 < bucket_count_ ? number + 1 : 0];
    return true;
  };
  for (uint32_t number = bucket_count_; number-- > 0;) {
    const char* const bucket = maplet + bucket_offset(number);
    for (unsigned slot = 0; slot < kSlotsPerBucket; ++slot) {
      const uint16_t fingerprint = bucket_fingerprint(bucket, slot);
      if (fingerprint != 0) memory_[number] |= bits(fingerprint);
    }
    take_next(number);
  }
  // The last ones go on in the first, which were not known yet.
  for (uint32_t number = bucket_count_; number-- > 0 && take_next(number);) {
  }
  words_.store(memory_.data(), std::memory_order_release);
}

}  // namespace ashlar
