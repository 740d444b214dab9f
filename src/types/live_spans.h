// Where a collection's live items are, so that scans seek past the tombstones of erased ones.
//
//   +--------+- - - - - - - - - - - - - - - - +
//   | gap    | gap    | first    | last       |   the second part once for each span, ascending
//   | varint | varint | prefixed | prefixed   |
//   +--------+- - - - - - - - - - - - - - - - +
//
// `first` and `last` are the first 128 bytes of item keys; `last` is empty if it equals `first`. A
// gap is an estimate of the tombstones below a span, or in the first field, above the last span.
// No bytes at all mean that nothing is known, as in an inline collection.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/range.h"
#include "ashlar/result.h"
#include "base/recycled.h"
#include "types/collection.h"

namespace ashlar::redis {

// A few disjoint spans of item keys, outside of which the collection has no item. Erasing the item
// at the end of a span shrinks it. An item that lands in a gap with many tombstones gets a span of
// its own, so that a later scan does not have to cross the rest of that gap.
//
// Threads: one at a time.
class LiveSpans {
 public:
  static constexpr std::size_t kBoundBytes = 128;

  // kCorruption unless the bytes have the structure above.
  static Result<LiveSpans> decode(std::string_view bytes);

  // To be called for every item that is put or erased. Keys are not empty.
  void note_put(std::string_view key);
  void note_erase(std::string_view key);
  // After erasures at one end: this is now the first or last item. It saves shrink() a seek.
  void note_end(std::string_view key, bool is_last);
  // Shrinks the spans to the live items.
  Status shrink(Collection& collection);
  std::string encode() const;

  bool is_known() const { return !spans_.empty(); }
  // If is_known(): no item's key begins with less, or with more.
  std::string_view lowest() const { return spans_.front().first; }
  std::string_view highest() const { return spans_.back().last; }
  // Whether it is known that all items are in [from, to). An empty `to` means no end.
  bool is_within(std::string_view from, std::string_view to) const;
  // False if an item with this key would be missed by items().
  bool covers(std::string_view key) const;

  // Collection::items(), without reading the gaps.
  EntryRange items(Collection& collection, std::string_view from, std::string_view to, bool reverse,
                   uint64_t expected = UINT64_MAX) const;

 private:
  // The front of an item key. Every command decodes all bounds, so they allocate nothing.
  class Bound {
   public:
    // NOLINTNEXTLINE(google-explicit-constructor,cppcoreguidelines-pro-type-member-init)
    Bound(std::string_view key) : size_(key.copy(bytes_.data(), kBoundBytes)) {}
    // NOLINTNEXTLINE(google-explicit-constructor)
    operator std::string_view() const { return view(); }
    std::string_view view() const { return {bytes_.data(), size_}; }
    std::size_t size() const { return size_; }

   private:
    std::array<char, kBoundBytes> bytes_;
    std::size_t size_;
  };
  struct Span {
    Span(std::string_view low, std::string_view high, uint64_t gap)
        : first(low), last(high), gap_below(gap) {}

    Bound first;
    Bound last;
    uint64_t gap_below;
    // Since the last save:
    uint64_t erased = 0;
    bool first_is_stale = false;
    bool last_is_stale = false;
  };

  std::size_t first_reaching(std::string_view bound) const;
  uint64_t& gap_below(std::size_t index);
  Result<bool> shrink_span(Collection& collection, std::size_t index);
  bool is_too_large() const;
  void close_least_useful_gap();

  std::vector<Span, RecyclingArrayAllocator<Span>> spans_;
  uint64_t gap_above_ = 0;
};

}  // namespace ashlar::redis
