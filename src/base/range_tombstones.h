// Deleted key ranges, and which of them cover a key.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/entry.h"
#include "base/sequence_set.h"

namespace ashlar {

// A RangeTombstone whose bounds are stored elsewhere.
struct RangeTombstoneView {
  std::string_view from;
  std::string_view to;
  SequenceNumber sequence = 0;

  friend bool operator==(const RangeTombstoneView&, const RangeTombstoneView&) = default;
};

// The order of range tombstones in sets and tables.
inline bool tombstone_before(const RangeTombstoneView& a, const RangeTombstoneView& b) {
  return entry_before(a.from, a.sequence, b.from, b.sequence);
}

// Deletes every version older than `sequence` of every key in [from, to); an empty `to` means no
// end. Versions of the same commit are newer if they were written behind it; a batch resolves that
// when it is committed.
struct RangeTombstone {
  std::string from;
  std::string to;
  SequenceNumber sequence = 0;

  // NOLINTNEXTLINE(google-explicit-constructor): as a string converts to its view
  operator RangeTombstoneView() const { return {from, to, sequence}; }
  friend bool operator==(const RangeTombstone&, const RangeTombstone&) = default;
};

// True if `key` lies before the end `to` of a range, where empty means no end.
inline bool before_end(std::string_view key, std::string_view to) {
  return to.empty() || key < to;
}

// An immutable set of range tombstones, cut at each other's ends so that one binary search answers.
//
// Threads: any number may read.
class RangeTombstones {
 public:
  RangeTombstones() = default;
  explicit RangeTombstones(std::vector<RangeTombstone> tombstones);
  // A set that does not copy the bounds, which must outlive it.
  static RangeTombstones borrowing(std::vector<RangeTombstoneView> tombstones);
  // The same in less memory, for callers that only search it: all() is empty.
  static RangeTombstones fragments_of(std::vector<RangeTombstoneView> tombstones);

  bool empty() const { return tombstones_.empty() && fragments_.empty(); }
  // Those that the set was made of.
  const std::vector<RangeTombstoneView>& all() const { return tombstones_; }
  // The heap memory of the set, without that of the bounds.
  std::size_t memory_bytes() const {
    return tombstones_.capacity() * sizeof(RangeTombstoneView) +
           fragments_.capacity() * sizeof(Fragment) + sequence_bytes_;
  }

  // A maximal piece of the key space covered by the same tombstones.
  struct Fragment {
    // The newest sequence that is not above `visible`; 0 if there is none.
    SequenceNumber newest(SequenceNumber visible) const { return sequences.newest(visible); }

    std::string_view from;
    std::string_view to;    // empty: no end
    SequenceSet sequences;  // never empty
  };
  // The one that `key` is in; null if no tombstone covers it.
  const Fragment* fragment_of(std::string_view key) const;
  // Newest sequence, not above `visible`, of a tombstone that covers `key`; 0 if there is none.
  SequenceNumber covering(std::string_view key, SequenceNumber visible) const {
    const Fragment* const fragment = fragment_of(key);
    return fragment == nullptr ? 0 : fragment->newest(visible);
  }
  // Disjoint, in key order.
  const std::vector<Fragment>& fragments() const { return fragments_; }

 private:
  void make_fragments();

  std::shared_ptr<const std::vector<RangeTombstone>> owned_;  // null if the bounds are borrowed
  std::vector<RangeTombstoneView> tombstones_;
  std::vector<Fragment> fragments_;
  std::size_t sequence_bytes_ = 0;  // of the fragments' sequence sets
};

}  // namespace ashlar
