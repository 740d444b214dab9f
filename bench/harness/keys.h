// From records to keys, and back.
//
// Records are counted from 0. Each has an even number, which is its place in key order and looks
// random; odd numbers are keys that are missing, between those that exist.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "harness/random.h"

namespace kvb {

using Record = uint32_t;

enum class KeyShape {
  kDecimal,  // "user" and twelve digits
  kBinary,   // 8 bytes that are spread over all their values, and 8 of a hash
  kKinds,    // a decimal one behind one of three paths of 32 bytes
  kGaps,     // decimal ones in rows, with nothing between one row and the next
};

// Threads: any.
class Keys {
 public:
  using Buffer = std::array<char, 48>;

  // With room for as many records again.
  Keys(uint64_t record_count, uint64_t seed, KeyShape shape)
      : places_(2 * record_count, seed), shape_(shape) {}

  std::size_t bytes() const { return shape_ == KeyShape::kKinds ? kPathBytes + kBytes : kBytes; }
  uint64_t most_records() const { return places_.size(); }
  uint64_t number_of(Record record) const { return 2 * places_(record); }

  std::string_view make(uint64_t number, Buffer* buffer) const {
    char* to = buffer->data();
    if (shape_ == KeyShape::kBinary) {
      const uint64_t words[] = {__builtin_bswap64(number << unused_bits()), scramble(number)};
      std::memcpy(to, words, kBytes);
      return {to, kBytes};
    }
    if (shape_ == KeyShape::kKinds) {
      std::memcpy(to, kPaths[number * kPaths.size() / (2 * places_.size())], kPathBytes);
      to += kPathBytes;
    }
    if (shape_ == KeyShape::kGaps) number = number / kRow * kRowDistance + number % kRow;
    std::memcpy(to, "user", 4);
    for (int at = kBytes - 2; at >= 4; at -= 2, number /= 100) {
      const unsigned pair = number % 100;
      to[at] = static_cast<char>('0' + pair / 10);
      to[at + 1] = static_cast<char>('0' + pair % 10);
    }
    return {buffer->data(), bytes()};
  }

  // The number of a key of bytes().
  uint64_t parse(std::string_view key) const {
    if (shape_ == KeyShape::kBinary) {
      uint64_t word;
      std::memcpy(&word, key.data(), sizeof word);
      return __builtin_bswap64(word) >> unused_bits();
    }
    const char* const end = key.data() + key.size();
    const uint64_t digits =
        four_digits(end - 12) * 100'000'000 + four_digits(end - 8) * 10'000 + four_digits(end - 4);
    if (shape_ != KeyShape::kGaps) return digits;
    return digits / kRowDistance * kRow + digits % kRowDistance;
  }

 private:
  static constexpr std::size_t kBytes = 16;
  static constexpr std::size_t kPathBytes = 32;
  static constexpr std::array kPaths = {"customers/europe/germany/berlin/",
                                        "invoices/europe/germany/berlin/o",
                                        "orders/europe/germany/berlin/new"};
  static constexpr uint64_t kRow = 60;
  static constexpr uint64_t kRowDistance = 100'000;

  int unused_bits() const { return std::countl_zero(places_.size()); }
  // All at once, as each entry of a scan is parsed while the clock runs.
  static uint64_t four_digits(const char* at) {
    uint32_t digits;
    std::memcpy(&digits, at, sizeof digits);
    const uint64_t pairs = (digits & 0x0f0f0f0f) * (10 << 8 | 1) >> 8 & 0x00ff00ff;
    return pairs * (100 << 16 | 1) >> 16 & 0xffff;
  }

  Permutation places_;
  KeyShape shape_;
};

}  // namespace kvb
