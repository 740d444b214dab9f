// Whether ranges have paid enough for what writers left behind that putting it in order is cheaper
// (docs/internals/ALGORITHMS.md).
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace ashlar {

// All calls are thread-safe and don't block. Calls that meet may count a few switches too little.
class RangeCosts {
 public:
  // A switch: the next entry lay in another memtable, run or partition, which costs a range about a
  // tenth of a microsecond. Once that has cost 10 ms, order pays.
  static constexpr uint64_t kSwitchesBeforeOrder = 100'000;
  // Until nobody writes for a while ranges have to pay half of what the merges since the last time
  // took, at some 400 MB a second.
  static constexpr uint64_t kMergedBytesPerSwitch = 80;
  // And each time an eighth of what merging all tables would take: ranges are slower beside that.
  static constexpr uint64_t kTableBytesPerSwitch = 320;
  // But those that keep to a part of a large database have only that part merged.
  static constexpr uint64_t kMostSwitchesForTables = 40 * kSwitchesBeforeOrder;

  // Adds the switches of a range; true if order is to be made now. Bytes that were flushed and
  // merged since the opening, and that tables have now.
  bool add(uint64_t switches, uint64_t flushed_bytes, uint64_t merged_bytes, uint64_t table_bytes) {
    const uint64_t all = switches_.fetch_add(switches, std::memory_order_relaxed) + switches;
    if (all < wanted_.load(std::memory_order_relaxed)) return false;
    if (all < std::min(table_bytes / kTableBytesPerSwitch, kMostSwitchesForTables)) return false;
    const uint64_t before = merged_before_.load(std::memory_order_relaxed);
    if (merged_bytes - std::min(before, merged_bytes) > all * kMergedBytesPerSwitch) return false;
    merged_before_.store(merged_bytes, std::memory_order_relaxed);
    // Where the last time changed nothing, this one may not either: it is tried ever less often.
    const uint64_t written = flushed_bytes + merged_bytes;
    const bool in_vain = written_before_.exchange(written, std::memory_order_relaxed) == written;
    wanted_.store(in_vain ? 2 * all : kSwitchesBeforeOrder, std::memory_order_relaxed);
    switches_.store(0, std::memory_order_relaxed);
    return true;
  }

  // Nobody writes any more: the next time is cheap again.
  void forget_merges() {
    merged_before_.store(UINT64_MAX, std::memory_order_relaxed);
    written_before_.store(UINT64_MAX, std::memory_order_relaxed);
    wanted_.store(kSwitchesBeforeOrder, std::memory_order_relaxed);
  }

 private:
  std::atomic<uint64_t> switches_{0};  // since order was last made
  std::atomic<uint64_t> wanted_{kSwitchesBeforeOrder};
  std::atomic<uint64_t> merged_before_{UINT64_MAX};
  std::atomic<uint64_t> written_before_{UINT64_MAX};
};

}  // namespace ashlar
