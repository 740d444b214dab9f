// When writers pause, and for how long, while the log is short of room.
//
// Writers that are faster than the disk would keep the ring full, and whoever comes when the disk
// does not answer would wait all that time, 100 to 200 ms. Many short waits before that are better
// (docs/internals/ALGORITHMS.md).
#pragma once

#include <chrono>
#include <cstdint>

#include "base/entry.h"

namespace ashlar {

// Has the last quarter of a span, the ring or the end of a segment, filled in steps, so that it
// lasts for half a second unless commits are large.
//
// Threads: one at a time. Nothing blocks.
class LogPauses {
 public:
  struct Situation {
    uint64_t position = 0;        // where the log ends
    SequenceNumber sequence = 0;  // of its last commit
    uint64_t span_bytes = 0;
    uint64_t commit_bytes = 0;  // of the writer who asks
  };

  // How long that writer is to wait unless room is made sooner, 20 ms at most. If that is not zero,
  // he calls end() behind it.
  std::chrono::milliseconds begin(const Situation& now);
  void end() { --pausing_; }

 private:
  bool may_be_long(const Situation& now);

  uint64_t next_position_ = 0;
  uint64_t pausing_ = 0;           // writers
  SequenceNumber paid_up_to_ = 0;  // the commits before it have had their share of long pauses
};

}  // namespace ashlar
