// Sets of sequences, many of which have most of what they hold in common.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "base/entry.h"

namespace ashlar {

// A set that never changes: with another sequence, or without one, it is another set, which shares
// with this one all but a few nodes (Okasaki and Gill, "Fast Mergeable Integer Maps", 1998). One
// sequence alone takes no memory besides the object.
//
// Threads: any number may read.
class SequenceSet {
 public:
  SequenceSet() = default;

  // The newest sequence in it that is not above `visible`; 0 if there is none.
  SequenceNumber newest(SequenceNumber visible) const {
    return newest_ <= visible ? newest_ : newest_older(visible);
  }
  // `sequence` is above 0, and not in the set.
  SequenceSet with(SequenceNumber sequence) const;
  // `sequence` is in the set.
  SequenceSet without(SequenceNumber sequence) const;
  // The memory of the nodes that no other set has. Only while one thread holds all related sets.
  std::size_t unshared_bytes() const { return unshared_bytes(older_); }

 private:
  struct Node;
  using Tree = std::shared_ptr<const Node>;

  SequenceSet(SequenceNumber newest, Tree older) : newest_(newest), older_(std::move(older)) {}
  SequenceNumber newest_older(SequenceNumber visible) const;
  static std::size_t unshared_bytes(const Tree& tree);
  static Tree join(Tree older, Tree newer);
  static Tree add(const Tree& tree, SequenceNumber sequence);
  static Tree remove(const Tree& tree, SequenceNumber sequence);

  SequenceNumber newest_ = 0;  // 0: empty
  Tree older_;                 // the others
};

}  // namespace ashlar
