// Which groups of compressed tables were read not long ago.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace ashlar {

// Most gets want one page of a group, and the others would only displace what is cached. But who
// asks for one key after the other, in order, would read the group once for each of its pages.
//
// Threads: any; a note may get lost.
class RecentGroups {
 public:
  // True if this group was noted not long ago; then those beside it are noted as well, as that is
  // where the reader will come next.
  bool note(uint64_t file_number, uint32_t group) {
    if (!exchange(file_number, group)) return false;
    exchange(file_number, group + 1);
    if (group > 0) exchange(file_number, group - 1);
    return true;
  }
  // After a refused read, whose repetition says nothing about order.
  void forget(uint64_t file_number, uint32_t group) {
    place_of(mark_of(file_number, group)).store(0, std::memory_order_relaxed);
  }

 private:
  static uint64_t mark_of(uint64_t file_number, uint32_t group) {
    return ((file_number << 32) + group + 1) * 0x9e3779b97f4a7c15u;
  }
  std::atomic<uint64_t>& place_of(uint64_t mark) { return marks_[mark >> 32 & (kMarks - 1)]; }
  bool exchange(uint64_t file_number, uint32_t group) {
    const uint64_t mark = mark_of(file_number, group);
    std::atomic<uint64_t>& place = place_of(mark);
    if (place.load(std::memory_order_relaxed) == mark) return true;
    place.store(mark, std::memory_order_relaxed);
    return false;
  }

  static constexpr std::size_t kMarks = 128;  // a power of two
  std::array<std::atomic<uint64_t>, kMarks> marks_{};
};

}  // namespace ashlar
