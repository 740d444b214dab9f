#include "base/key_prefix.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace ashlar {
namespace {

// Zeros, as short keys are padded with, of each length, and with another byte in each place. In
// memory of just their size, for AddressSanitizer.
std::vector<std::vector<char>> similar_keys() {
  std::vector<std::vector<char>> keys;
  for (std::size_t bytes = 0; bytes <= 19; ++bytes) {
    keys.emplace_back(bytes);
    for (std::size_t at = 0; at < bytes; ++at) keys.emplace_back(bytes)[at] = '\xf0';
  }
  return keys;
}

TEST(KeyPrefix, KeysAreComparedWordByWordAsByteByByte) {
  const auto keys = similar_keys();
  for (const auto& left : keys) {
    for (const auto& right : keys) {
      const std::string_view a(left.data(), left.size());
      const std::string_view b(right.data(), right.size());
      ASSERT_EQ(compare_keys(a, b) <=> 0, a <=> b);
      const auto common = static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
      for (const std::size_t limit : {0, 3, 8, 11, 16, 100}) {
        ASSERT_EQ(common_prefix_bytes(a, b, limit), std::min(common, limit));
      }
    }
  }
}

TEST(KeyPrefix, OfAShortKeyIsPaddedWithZeros) {
  for (const auto& key : similar_keys()) {
    const std::string padded = std::string(key.begin(), key.end()).append(8, '\0');
    ASSERT_EQ(order_prefix64({key.data(), key.size()}), order_prefix64(padded));
  }
}

}  // namespace
}  // namespace ashlar
