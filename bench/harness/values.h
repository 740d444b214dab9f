// Values that tell by themselves whether they belong to a key; about half of one compresses away.
//
//   0      8            16                 the middle             the end
//   +------+------------+------------------+----------------------+
//   | seed | generation | words of chance  | the seed's low byte  |
//   +------+------------+------------------+----------------------+
//
// The seed is made of the key's number and the generation, and all else of the seed.
#pragma once

#include <cmath>
#include <cstdint>
#include <cstring>
#include <numbers>
#include <string_view>

#include "harness/random.h"

namespace kvb {

// Tells the values of one workload from those of another; 0 in a load.
using Generation = uint32_t;

// Threads: any.
class Values {
 public:
  static constexpr std::size_t kLeastBytes = 20;

  // `mixed`: of any size up to that, as many between 50 and 100 bytes as between 5 and 10 KB.
  Values(std::size_t most_bytes, bool mixed)
      : most_bytes_(most_bytes),
        is_mixed_(mixed && most_bytes > kLeastBytes),
        doublings_(std::log2(static_cast<double>(most_bytes) / kLeastBytes)) {}

  std::size_t most_bytes() const { return most_bytes_; }
  double mean_bytes() const {
    return is_mixed_ ? (most_bytes_ - kLeastBytes) / (doublings_ * std::numbers::ln2) : most_bytes_;
  }

  // `to` has room for most_bytes().
  std::string_view make(uint64_t number, Generation generation, char* to) const {
    const uint64_t seed = seed_of(number, generation);
    const std::size_t bytes = bytes_of(seed);
    const std::size_t middle = middle_of(bytes);
    store(seed, to);
    store(generation, to + 8);
    for (std::size_t at = kHeadBytes; at < middle; at += 8) store(word_at(seed, at), to + at);
    std::memset(to + middle, static_cast<char>(seed), bytes - middle);
    return {to, bytes};
  }

  // Of any generation. Looks at the size, the head, the end and a little of each cache line.
  bool belongs_to(uint64_t number, std::string_view value) const {
    if (value.size() < kLeastBytes) return false;
    const uint64_t seed = load(value.data());
    if (seed != seed_of(number, generation_of(value)) || value.size() != bytes_of(seed))
      return false;
    const std::size_t middle = middle_of(value.size());
    bool is_right = value.back() == static_cast<char>(seed);
    for (std::size_t at = kHeadBytes; at < value.size(); at += 64) {
      is_right &= at < middle ? load(&value[at]) == word_at(seed, at)
                              : value[at] == static_cast<char>(seed);
    }
    return is_right;
  }

  // `value` has kLeastBytes or more.
  static uint64_t generation_of(std::string_view value) { return load(&value[8]); }

 private:
  static constexpr std::size_t kHeadBytes = 16;

  static void store(uint64_t word, char* to) { std::memcpy(to, &word, sizeof word); }
  static uint64_t load(const char* from) {
    uint64_t word;
    std::memcpy(&word, from, sizeof word);
    return word;
  }
  static uint64_t seed_of(uint64_t number, uint64_t generation) {
    return scramble(number * kGoldenRatio + generation);
  }
  static uint64_t word_at(uint64_t seed, std::size_t offset) {
    const uint64_t product = (seed + offset) * 0xff51afd7ed558ccd;
    return product ^ product >> 29;
  }
  static std::size_t middle_of(std::size_t bytes) { return (bytes / 16 + 1) * 8; }
  std::size_t bytes_of(uint64_t seed) const {
    if (!is_mixed_) return most_bytes_;
    return static_cast<std::size_t>(kLeastBytes * std::exp2(share_of(scramble(seed)) * doublings_));
  }

  std::size_t most_bytes_;
  bool is_mixed_;
  double doublings_;  // from the least size to the most
};

}  // namespace kvb
