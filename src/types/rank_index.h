// A counted B+-tree above the items of a sorted set, which turns keys into positions and back.
//
// A node is the item FF FF | varint number. No score begins with these bytes, and the root has the
// number 0. Its value has, for each child in ascending order:
//
//   +-----------+--------+--------+
//   | separator | count  | child  |   The child has `count` items, from its separator up to the
//   | prefixed  | varint | varint |   next. The first separator is ignored.
//   +-----------+--------+--------+
//
// The child 0 is a leaf, which is not stored: it is just that range of items. The set's metadata
// begins with 00 00 00, the next free number as a varint, and 1 if the tree is complete or else 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "types/collection.h"
#include "types/live_spans.h"

namespace ashlar::redis {

// [RANK-1] The counts are exact from the first node on. A new tree is one leaf of all items, and is
//          built by cutting leaves off its last one. It is complete once that is short too.
//
// Empty leaves and nodes are dropped, and others are never merged. Nodes are cached until save().
// Malformed nodes give kCorruption.
//
// Threads: one at a time.
class RankIndex {
 public:
  static constexpr uint64_t kFormatVersion = 5;
  // All nodes begin with this, and all other items are below it.
  static constexpr std::string_view kNodePrefix = "\xff\xff";
  // A set that shrinks below this loses its tree.
  static constexpr uint64_t kMinimumItems = 128;

  struct Items {
    Collection& collection;
    const LiveSpans& spans;
  };

  // Takes its part from the front of a set's metadata.
  static Result<RankIndex> decode(std::string_view* metadata);
  std::string encode() const;

  bool exists() const { return next_number_ != 0; }
  bool is_complete() const { return is_complete_; }

  // Begins the tree, or cuts one more leaf.
  Status extend(Items items);
  // To be called after each item that is added or erased.
  Status note_put(Items items, std::string_view key);
  Status note_erase(Items items, std::string_view key);
  // Both at once. Only the nodes below the common ancestor of the two keys change.
  Status note_move(Items items, std::string_view from, std::string_view to);
  // Writes the changed nodes.
  Status save(Collection& collection);

  // Of a tree that exists: the number of items below the key, and the inverse.
  Result<uint64_t> position_of(Items items, std::string_view key);
  Result<std::string> key_at(Items items, uint64_t position);

  // Reads all nodes and items, and compares their counts.
  Status verify(Items items);

 private:
  struct Node {
    std::string bytes;  // empty: it is erased
    bool is_changed = false;
  };
  // One child, and where it is in its node.
  struct Branch {
    Node* node = nullptr;
    std::size_t begin = 0;
    std::size_t end = 0;
    std::string_view separator{};  // valid until the node changes
    uint64_t count = 0;
    uint64_t child = 0;
  };
  // From the root to a leaf, whose items are in [from, to).
  struct Path {
    std::vector<Branch> branches;
    std::string_view from;
    std::string_view to = kNodePrefix;
    uint64_t items_below = 0;
  };

  static Result<Branch> branch_at(Node* node, std::size_t begin);
  static Result<std::vector<Branch>> branches_of(Node* node);
  static void replace(const Branch& branch, std::string_view bytes);
  static void set_count(const Branch& branch, uint64_t count);

  Result<Node*> load(Collection& collection, uint64_t number);
  uint64_t add_node(std::string_view bytes);
  // Passes to the next child while is_beyond(its separator, the items below it).
  template <typename IsBeyond>
  Result<Path> descend(Collection& collection, const IsBeyond& is_beyond);
  Result<Path> find(Collection& collection, std::string_view key);
  // Counts a new item in the nodes from `depth` down.
  Status count_put(Items items, std::string_view key, const Path& path, std::size_t depth);
  Status cut_leaf(Items items, const Path& path);
  Status split_nodes(const Path& path);
  Status drop(Collection& collection);
  Result<uint64_t> verify_node(Items items, uint64_t number, const Branch& parent,
                               std::string_view to, std::size_t depth);

  uint64_t next_number_ = 0;
  bool is_complete_ = false;
  std::map<uint64_t, Node> nodes_;
};

}  // namespace ashlar::redis
