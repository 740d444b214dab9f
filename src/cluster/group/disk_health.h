// Judges a node's disk by how long the synced writes of its Raft log take.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ashlar::cluster {

// Each write is allowed a tick more for so many bytes, which is 5 MiB/s.
inline constexpr uint64_t kWrittenBytesPerTick = uint64_t{512} << 10;
inline constexpr uint64_t kTickNs = 100'000'000;

// A late tick counts for at most kLongestTickNs, so a pause of the process is not taken for a hang.
//
// Threads: one at a time.
class DiskHealth {
 public:
  static constexpr uint64_t kHangNs = 2'500'000'000;
  static constexpr uint64_t kLongestTickNs = 5 * kTickNs;
  static constexpr uint64_t kFastWriteNs = 5'000'000;
  static constexpr uint64_t kSlowWriteNs = 100'000'000;
  // is_slow() changes after every write has contradicted it for so long, and for so many writes.
  static constexpr uint64_t kVerdictNs = 5'000'000'000;
  static constexpr int kVerdictWrites = 4;

  void begin_write(uint64_t now_ns, uint64_t bytes) {
    is_writing_ = true;
    begun_ns_ = ticked_ns_ = now_ns;
    waited_ns_ = 0;
    allowance_ns_ = bytes * (kTickNs / kWrittenBytesPerTick);
  }

  void end_write(uint64_t now_ns) {
    is_writing_ = false;
    const uint64_t duration_ns = now_ns - begun_ns_;
    is_fast_ = duration_ns < kFastWriteNs;
    if ((duration_ns >= kSlowWriteNs + allowance_ns_) == is_slow_) {
      contrary_writes_ = 0;
    } else if (++contrary_writes_ == 1) {
      contrary_since_ns_ = begun_ns_;
    } else if (contrary_writes_ >= kVerdictWrites && now_ns - contrary_since_ns_ >= kVerdictNs) {
      is_slow_ = !is_slow_;
      contrary_writes_ = 0;
    }
  }

  void tick(uint64_t now_ns) {
    waited_ns_ += std::min(now_ns - std::exchange(ticked_ns_, now_ns), kLongestTickNs);
  }

  bool hangs() const { return is_writing_ && waited_ns_ > kHangNs + allowance_ns_; }
  bool is_slow() const { return is_slow_; }
  // The last write was slow, and only more writes can tell whether the disk is.
  bool is_in_doubt() const { return !is_slow_ && contrary_writes_ > 0; }
  // Of the last write.
  bool is_fast() const { return is_fast_; }

 private:
  bool is_writing_ = false;
  bool is_fast_ = false;
  bool is_slow_ = false;
  int contrary_writes_ = 0;
  uint64_t contrary_since_ns_ = 0;
  uint64_t begun_ns_ = 0;
  uint64_t ticked_ns_ = 0;
  uint64_t waited_ns_ = 0;
  uint64_t allowance_ns_ = 0;
};

}  // namespace ashlar::cluster
