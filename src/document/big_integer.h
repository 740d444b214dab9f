// Whole numbers of up to 1024 bits: those of doubles, and those between two of them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar {

// Number of bits of the significand of a double.
inline constexpr int kDoubleBits = 53;
// Any integer below 2^1024 has at most this many digits.
inline constexpr std::size_t kMaximumIntegerDigits = 309;

// A number that is not negative, as the sum of two parts.
struct SplitInteger {
  double whole;      // its highest kDoubleBits bits
  std::string rest;  // the others, big-endian, without a zero in front
};

// From decimal digits; nullopt if the number is above DBL_MAX. Both throw std::bad_alloc.
std::optional<SplitInteger> split_integer(std::string_view digits);
std::string to_digits(const SplitInteger& number);

}  // namespace ashlar
