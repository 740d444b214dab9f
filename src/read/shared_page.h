// What the holder of a shared folder and its guests tell each other through memory.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/entry.h"

namespace ashlar {

// Only the holder can write it.
//
// [LEASE-1] `view_number` rises before any sequence becomes visible that needs another view, other
//           indexes or another clock. So a guest that loads `visible`, and then finds the number of
//           its lease, has all that this sequence sees.
// [LEASE-2] The page counts only while `life` is set, which a guest checks after loading `visible`.
//           It ends before another process can take the folder's lock.
struct SharedPage {
  std::atomic<uint32_t> life{0};  // see LifeSign
  std::atomic<uint64_t> view_number{1};
  std::atomic<uint64_t> expired_until_ms{0};  // as in ExpiryClock
  alignas(64) std::atomic<SequenceNumber> visible{0};
};

// One for each lease. The guest writes it, so the holder takes no value in it for more than a hint.
//
// [LEASE-3] A guest counts a reader and then loads the view's number. The holder raises that number
//           and then loads the count. So it may end an outdated lease that has no reader.
struct LeaseSlot {
  std::atomic<uint64_t> readers{0};
  std::atomic<uint64_t> is_given_up{0};
  // Since the holder last took them; see CompactionTriggers::note_scan_costs().
  std::atomic<uint64_t> scan_cost{0};
  std::atomic<uint64_t> further_runs{0};
};

}  // namespace ashlar
