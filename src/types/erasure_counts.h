// How many tombstones the small collections of one database have gathered.
#pragma once

#include <array>
#include <cstdint>

namespace ashlar::redis {

// An estimate that is not stored. Collections may share a counter, so one may be rewritten for the
// erasures of another, but all rewrites together cost a fixed share of all erasures.
//
// Threads: the holder of the writer's role.
class ErasureCounts {
 public:
  uint32_t& of(uint64_t collection_id) { return counts_[collection_id % counts_.size()]; }
  void note_move() { ++moves_; }
  uint64_t moves() const { return moves_; }

 private:
  uint64_t moves_ = 0;
  std::array<uint32_t, 4096> counts_{};
};

}  // namespace ashlar::redis
