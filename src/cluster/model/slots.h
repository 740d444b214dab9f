// Redis Cluster's hash slots.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace ashlar::cluster {

inline constexpr int kSlotCount = 16384;

// CRC16 (XMODEM) of the key, or of its hash tag: the first nonempty text between { and }.
int slot_of(std::string_view key);

// Both ends are included. Empty for the meta group, and for a replica without data.
struct SlotRange {
  static constexpr SlotRange all() { return {0, kSlotCount - 1}; }

  bool empty() const { return last < first; }
  int size() const { return empty() ? 0 : last - first + 1; }
  bool contains(int slot) const { return first <= slot && slot <= last; }
  bool overlaps(const SlotRange& other) const {
    return !empty() && !other.empty() && first <= other.last && other.first <= last;
  }
  // "0-2047".
  std::string to_string() const { return std::to_string(first) + "-" + std::to_string(last); }

  void append_to(std::string* out) const;
  // An invalid one is read as empty.
  static SlotRange read(ByteReader* in);

  friend bool operator==(const SlotRange&, const SlotRange&) = default;

  int first = 0;
  int last = -1;
};

// One slot if the prefix holds a whole hash tag, and otherwise all.
SlotRange slots_of_prefix(std::string_view prefix);

}  // namespace ashlar::cluster
