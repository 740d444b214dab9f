// Prefixes of keys: as ranges, and what keys have in common.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace ashlar {

// The first key behind every key that begins with `prefix`; empty if there is none.
inline std::string end_of_prefix(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && static_cast<unsigned char>(end.back()) == 0xff) end.pop_back();
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

// Length of what two keys both begin with, at most `limit`.
inline std::size_t common_prefix_bytes(std::string_view a, std::string_view b, std::size_t limit) {
  const std::size_t shorter = std::min(a.size(), b.size());
  limit = std::min(limit, shorter);
  std::size_t length = 0;
  if (shorter >= 8) [[likely]] {
    for (; length < limit; length += 8) {
      const std::size_t at = std::min(length, shorter - 8);
      const uint64_t difference = load<uint64_t>(a.data() + at) ^ load<uint64_t>(b.data() + at);
      if (difference == 0) continue;
      return std::min(limit, at + static_cast<std::size_t>(__builtin_ctzll(difference)) / 8);
    }
    return limit;
  }
  while (length < limit && a[length] == b[length]) ++length;
  return length;
}

// Whether a look at the keys' ends, where neighbours in key order mostly differ, shows that they
// are not the same.
inline bool plainly_differ(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return true;
  if (a.size() < sizeof(uint64_t)) return false;
  const std::size_t last = a.size() - sizeof(uint64_t);
  return load<uint64_t>(a.data() + last) != load<uint64_t>(b.data() + last);
}

// a == b, for neighbours in key order.
inline bool same_key(std::string_view a, std::string_view b) {
  return !plainly_differ(a, b) && a == b;
}

}  // namespace ashlar
