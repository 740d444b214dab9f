// Finds the one of many neighbouring key ranges that a key lies in.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"

namespace ashlar {

// Keys in ascending order, each as the eight bytes behind what all of them begin with: these lie
// side by side, and only where they are equal are whole keys compared.
//
// Threads: any; never changes.
class Borders {
 public:
  Borders() = default;
  explicit Borders(const std::vector<std::string_view>& keys);

  // How many of the keys are not above `key`. `key_at(i)` gives the i-th of them.
  template <typename KeyAt>
  std::size_t passed_by(std::string_view key, const KeyAt& key_at) const {
    if (heads_.empty()) return 0;
    if (!key.starts_with(prefix_)) return key < prefix_ ? 0 : heads_.size();
    const uint64_t head = order_prefix64(key.substr(prefix_.size()));
    std::size_t passed = first_not_below(head);
    while (passed < heads_.size() && heads_[passed] == head && key_at(passed) <= key) ++passed;
    return passed;
  }

  std::size_t memory_bytes() const { return prefix_.size() + heads_.size() * sizeof(uint64_t); }

 private:
  std::size_t first_not_below(uint64_t head) const;

  std::string prefix_;
  std::vector<uint64_t> heads_;
};

}  // namespace ashlar
