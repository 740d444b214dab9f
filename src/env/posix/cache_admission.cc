#include "env/posix/cache_admission.h"

#include <algorithm>
#include <bit>
#include <string_view>
#include <utility>

#include "base/hash.h"
#include "base/limits.h"

namespace ashlar {
namespace {

constexpr uint64_t kNeighbourhoodBytes = uint64_t{16} << 10;
// What is remembered is half as much as memory holds: where most of the files fit in, all that is
// missed a second time gets there.
constexpr uint64_t kMemoryPerMark = 2 * kNeighbourhoodBytes;
// Of all memory; a system keeps less than that unused however much is read.
constexpr uint64_t kUnusedShare = 32;

constinit thread_local uint64_t last_neighbourhood = 0;  // its hash

}  // namespace

void CacheAdmission::note_memory(uint64_t process_bytes, uint64_t unused_bytes) {
  const uint64_t always_unused = process_bytes / kUnusedShare;
  const bool is_full = unused_bytes < always_unused;
  room_.store(is_full ? 0 : static_cast<int64_t>(unused_bytes - always_unused),
              std::memory_order_relaxed);
  const uint64_t marks = std::min<uint64_t>(process_bytes / kMemoryPerMark, kMostMarks);
  mark_count_.store(is_full ? std::bit_floor(marks) : 0, std::memory_order_relaxed);
}

bool CacheAdmission::admits(uint64_t file, uint64_t offset, std::size_t bytes) {
  const std::size_t count = mark_count_.load(std::memory_order_relaxed);
  if (count == 0) return true;
  const std::array<uint64_t, 2> place{file, offset / kNeighbourhoodBytes};
  const uint64_t hash = hash_key({reinterpret_cast<const char*>(place.data()), sizeof(place)});
  const auto once = static_cast<uint16_t>(hash >> 50 << 2 | 1);
  const auto twice = static_cast<uint16_t>(once + 1);
  const std::atomic_ref mark(marks_[hash & (count - 1)]);
  const uint16_t before = mark.load(std::memory_order_relaxed);
  const bool is_known = before == once || before == twice;
  mark.store(is_known ? twice : once, std::memory_order_relaxed);
  const bool was_the_last = std::exchange(last_neighbourhood, hash) == hash;
  return before == twice || (is_known && (was_the_last || bytes > kPageBytes));
}

bool CacheAdmission::take_room(std::size_t bytes) {
  const auto wanted = static_cast<int64_t>(bytes);
  return room_.fetch_sub(wanted, std::memory_order_relaxed) >= wanted;
}

}  // namespace ashlar
