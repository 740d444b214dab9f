// Chance that is the same for every engine, and takes a nanosecond or two.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>

namespace kvb {

inline constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;

// A bijection, each bit of whose result depends on all that it is given.
inline uint64_t scramble(uint64_t bits) {
  for (int round = 0; round < 2; ++round) bits = (bits ^ bits >> 32) * 0xd6e8feb86659fd93;
  return bits ^ bits >> 32;
}

// In [0, 1).
inline double share_of(uint64_t bits) {
  return (bits >> 11) * 0x1p-53;
}

// A scrambled counter, like SplitMix (Steele et al., OOPSLA 2014).
class Random {
 public:
  explicit Random(uint64_t seed) : counter_(scramble(seed + kGoldenRatio)) {}
  uint64_t next() { return scramble(counter_ += kGoldenRatio); }
  uint64_t below(uint64_t end) { return static_cast<unsigned __int128>(next()) * end >> 64; }

 private:
  uint64_t counter_;
};

// A bijection of [0, size()), which is a power of two.
class Permutation {
 public:
  Permutation(uint64_t least_size, uint64_t seed)
      : mask_(std::bit_ceil(std::max<uint64_t>(least_size, 256)) - 1),
        shift_((std::bit_width(mask_) + 1) / 2) {
    for (std::size_t i = 0; i < rounds_.size(); ++i) {
      rounds_[i] = {scramble(seed + 77 * i + 1) | 1, scramble(seed + 1000 + i)};
    }
  }
  uint64_t size() const { return mask_ + 1; }
  uint64_t operator()(uint64_t number) const {
    for (const Round& round : rounds_) {
      number = (number * round.factor + round.addend) & mask_;
      number ^= number >> shift_;
    }
    return number;
  }

 private:
  struct Round {
    uint64_t factor;  // odd
    uint64_t addend;
  };

  uint64_t mask_;
  int shift_;
  std::array<Round, 3> rounds_;
};

}  // namespace kvb
