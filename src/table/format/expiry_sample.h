// When the bytes of a table expire, about, in constant memory and time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <random>

namespace ashlar {

// The bytes of entries that expire are cut into equal stretches, and one byte of each is drawn at
// random (stratified sampling), so that no pattern in the order of keys can mislead. Whenever there
// are too many stretches, each two become one. The same entries give the same answer.
//
// Threads: one at a time.
class ExpirySample {
 public:
  // `bytes`: of the entry's key and value, wherever that lies.
  void add(uint64_t expires_at_ms, uint64_t bytes);
  // The expiry of an entry by which about so many of those bytes have expired; 0 if there are
  // fewer.
  uint64_t moment_of(uint64_t bytes) const;

 private:
  static constexpr std::size_t kMostStretches = 128;

  void join_stretches();

  std::array<uint64_t, kMostStretches> expiries_{};  // of the byte drawn in each stretch
  std::size_t count_ = 0;
  uint64_t stretch_bytes_ = 1;
  uint64_t bytes_ = 0;  // that were added
  uint64_t drawn_ = 0;  // in the next stretch, counted as bytes_ is
  std::minstd_rand random_;
};

}  // namespace ashlar
