#include "base/sequence_set.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace ashlar {

// A leaf is one sequence. Any other node has those with the same bits above the highest in which
// its oldest and its newest differ; those without that bit are `older`, the others `newer`.
struct SequenceSet::Node {
  uint64_t highest_difference() const { return std::bit_floor(oldest ^ newest); }  // 0: a leaf
  bool has_among_older(SequenceNumber sequence) const {
    return (sequence & highest_difference()) == 0;
  }

  SequenceNumber oldest = 0;
  SequenceNumber newest = 0;
  Tree older;
  Tree newer;
};

std::size_t SequenceSet::unshared_bytes(const Tree& tree) {
  constexpr std::size_t kOverheadBytes = 32;  // reference counts and the allocator's header
  if (tree.use_count() != 1) return 0;
  return sizeof(Node) + kOverheadBytes + unshared_bytes(tree->older) + unshared_bytes(tree->newer);
}

SequenceSet::Tree SequenceSet::join(Tree older, Tree newer) {
  const SequenceNumber oldest = older->oldest;
  const SequenceNumber newest = newer->newest;
  return std::make_shared<const Node>(Node{oldest, newest, std::move(older), std::move(newer)});
}

SequenceSet::Tree SequenceSet::add(const Tree& tree, SequenceNumber sequence) {
  const bool is_beside =
      tree == nullptr || std::bit_floor(tree->oldest ^ sequence) > tree->highest_difference();
  if (is_beside) {
    Tree leaf = std::make_shared<const Node>(Node{sequence, sequence, nullptr, nullptr});
    if (tree == nullptr) return leaf;
    return sequence < tree->oldest ? join(std::move(leaf), tree) : join(tree, std::move(leaf));
  }
  return tree->has_among_older(sequence) ? join(add(tree->older, sequence), tree->newer)
                                         : join(tree->older, add(tree->newer, sequence));
}

SequenceSet::Tree SequenceSet::remove(const Tree& tree, SequenceNumber sequence) {
  if (tree->older == nullptr) return nullptr;
  const bool is_older = tree->has_among_older(sequence);
  Tree rest = remove(is_older ? tree->older : tree->newer, sequence);
  if (rest == nullptr) return is_older ? tree->newer : tree->older;
  return is_older ? join(std::move(rest), tree->newer) : join(tree->older, std::move(rest));
}

SequenceSet SequenceSet::with(SequenceNumber sequence) const {
  if (newest_ == 0) return {sequence, nullptr};
  return {std::max(newest_, sequence), add(older_, std::min(newest_, sequence))};
}

SequenceSet SequenceSet::without(SequenceNumber sequence) const {
  if (sequence != newest_) return {newest_, remove(older_, sequence)};
  if (older_ == nullptr) return {};
  return {older_->newest, remove(older_, older_->newest)};
}

SequenceNumber SequenceSet::newest_older(SequenceNumber visible) const {
  const Node* node = older_.get();
  if (node == nullptr || node->oldest > visible) return 0;
  while (node->newest > visible) {
    node = (node->newer->oldest <= visible ? node->newer : node->older).get();
  }
  return node->newest;
}

}  // namespace ashlar
