#include "memtable/growing_index.h"

namespace ashlar {
namespace {

constexpr std::size_t kSmallShare = 16;
// Less would not be noticed.
constexpr std::size_t kLeastSmallKeys = 4096;

}  // namespace

std::size_t GrowingIndex::small_bytes(std::size_t expected) {
  const std::size_t keys = expected / kSmallShare;
  return keys < kLeastSmallKeys ? 0 : HashIndex::memory_bytes(keys);
}

GrowingIndex::GrowingIndex(std::size_t expected, Memory memory)
    : whole_(expected, std::move(memory.whole)),
      small_keys_(expected / kSmallShare),
      used_(&whole_),
      whole_is_warm_(memory.whole_is_warm) {
  if (!memory.small) return;
  small_.emplace(small_keys_, std::move(memory.small));
  used_.store(&*small_, std::memory_order_relaxed);
}

std::pair<HugeBuffer, bool> GrowingIndex::take_memory() {
  const bool is_warm = whole_is_warm_ || !small_;
  return {whole_.take_memory(), is_warm};
}

}  // namespace ashlar
