// The stored keys that an ASH.COMMIT has read and will write on one shard.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar::cluster {

struct KeyRange {
  static KeyRange of_key(std::string_view key) {
    return {std::string(key), std::string(key) + '\0'};
  }

  std::string from;
  std::string to;  // empty: no end
};

// The same keys in ascending ranges, none of which is empty or touches another.
std::vector<KeyRange> join_ranges(const std::vector<KeyRange>& ranges);

// [LOCK-4] Two branches may hold one prefix together if both have a footprint, and neither writes
//          what the other reads or writes. For everyone else the prefix stays locked. A prepare
//          record has no footprint, so a new leader shares none of the locks that it loads.
struct Footprint {
  bool conflicts_with(const Footprint& other) const;

  // Both are results of join_ranges().
  std::vector<KeyRange> reads;
  std::vector<KeyRange> writes;  // with their index entries
  uint64_t rules = 0;            // names the indexes of those entries [ENG-4]
};

}  // namespace ashlar::cluster
