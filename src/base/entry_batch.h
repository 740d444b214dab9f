// Some entries that lie behind one another, taken from an iterator in one call.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/entry.h"

namespace ashlar {

// The views of keys point into it. Nothing is initialised: every short range needs two of them.
struct EntryBatch {
  static constexpr std::size_t kCapacity = 16;
  // Of long keys fewer than kCapacity fit in, and an entry with a longer one is not taken at all.
  static constexpr std::size_t kKeyRoom = 4096;

  EntryBatch() {}

  // Before the first entry is noted.
  void begin() {
    newest = 0;
    lasting = true;
    plain = true;
  }
  // Adds it to what is said below of all entries, but for `distinct`.
  void note(const EntryView& entry) {
    newest = std::max(newest, entry.sequence);
    lasting = lasting && entry.is_lasting();
    plain = plain && entry.is_plain();
  }

  SequenceNumber newest;  // among the entries
  bool lasting;           // all of them
  bool plain;             // all of them
  bool distinct;          // no two have the same key; false if that is not known
  union {
    std::array<EntryView, kCapacity> entries;
  };
  std::array<char, kKeyRoom> keys;
};

}  // namespace ashlar
