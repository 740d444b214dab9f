// The beginning of a range, found by the maplet where it is a key that the table has
// (docs/internals/OPTIMIZATIONS.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "table/format/leaf.h"
#include "table/table.h"

namespace ashlar {

// Waits for memory twice, where a search by fences does so three or four times. It tells nothing of
// a key that is absent, and misses a few that are not, so that such a search has to follow then.
// One object serves many ranges, and stands aside while half of them or more begin between keys.
//
// Ownership: the table and its image must outlive each seek.
// Threads:   one at a time. Nothing blocks.
class MapletSeek {
 public:
  struct Place {
    LeafView leaf;  // not wide
    uint32_t slot;
  };

  // To be asked once for each range.
  bool is_worth_trying() {
    if (debt_ < kMostDebt) return true;
    --debt_;
    return false;
  }
  // A seek has three steps, each of which asks for the memory that the next one looks at. It has
  // failed, and is over, when one returns null or nothing.
  void begin(const Table& table, const char* image, std::string_view key);
  // Where the key's record probably lies: the caller asks for it, and for what he wants behind it.
  const char* find_record();
  // Of the key's newest version. `key` is that of begin().
  std::optional<Place> confirm(std::string_view key);

 private:
  // A seek that fails costs about what one that succeeds saves. Where all fail, one in so many
  // ranges makes one.
  static constexpr uint32_t kRangesPerFailure = 64;
  static constexpr uint32_t kMostDebt = 16 * kRangesPerFailure;

  void note_failure() { debt_ += kRangesPerFailure; }

  const Table* table_ = nullptr;
  const char* image_ = nullptr;
  uint64_t hash_ = 0;
  std::size_t offset_ = 0;  // of the record in the image
  uint32_t debt_ = 0;       // of seeks that failed, in ranges
};

}  // namespace ashlar
