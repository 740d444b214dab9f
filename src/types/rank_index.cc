#include "types/rank_index.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <span>
#include <utility>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "base/try.h"

namespace ashlar::redis {
namespace {

// Spans cannot begin with these bytes.
constexpr std::string_view kRankIndexMark{"\0\0\0", 3};
constexpr uint64_t kRankRoot = 0;
constexpr uint64_t kRankLeaf = 0;
// A leaf above the maximum is cut after so many items.
constexpr uint64_t kMaximumLeafItems = 96;
constexpr uint64_t kCutLeafItems = 48;
// With short separators, a node stays below the size at which values go to value files.
constexpr std::size_t kMaximumChildren = 40;
// Only a damaged tree is deeper.
constexpr std::size_t kMaximumRankDepth = 24;

Status damaged_ranks(std::string_view what) {
  return Status::corruption("the rank index of a sorted set is damaged: " + std::string(what));
}

std::string rank_node_key(uint64_t number) {
  std::string key(RankIndex::kNodePrefix);
  append_varint(&key, number);
  return key;
}

std::string encode_branch(std::string_view separator, uint64_t count, uint64_t child) {
  std::string bytes;
  append_prefixed(&bytes, separator);
  append_varint(&bytes, count);
  append_varint(&bytes, child);
  return bytes;
}

Result<uint64_t> count_entries(const EntryRange& range) {
  const auto count = static_cast<uint64_t>(std::ranges::distance(range));
  ASHLAR_TRY(range.status());
  return count;
}

// A guess, which takes the keys between `from` and `to` to be spread evenly.
bool is_in_upper_half(std::string_view key, std::string_view from, std::string_view to) {
  if (key < from || key >= to) return key >= to;
  const std::size_t common = common_prefix_bytes(from, to, std::min(from.size(), to.size()));
  const uint64_t place = order_prefix64(key.substr(common));
  return place - order_prefix64(from.substr(common)) > order_prefix64(to.substr(common)) - place;
}

// The key that is `count` items further on. It is valid until the range advances.
Result<std::string_view> key_after(const EntryRange& range, uint64_t count) {
  for (; count > 0 && range.begin() != range.end(); --count) ++range.begin();
  ASHLAR_TRY(range.status());
  if (range.begin() == range.end()) return damaged_ranks("a leaf has too few items");
  return (*range.begin()).key;
}

}  // namespace

Result<RankIndex> RankIndex::decode(std::string_view* metadata) {
  RankIndex index;
  if (!metadata->starts_with(kRankIndexMark)) return index;
  ByteReader in(metadata->substr(kRankIndexMark.size()));
  index.next_number_ = in.varint();
  const auto state = in.fixed<uint8_t>();
  if (!in.ok() || !index.exists() || state > 1 || in.left() == 0) {
    return damaged_ranks("its fields in the head are malformed");
  }
  index.is_complete_ = state == 1;
  *metadata = in.bytes(in.left());
  return index;
}

std::string RankIndex::encode() const {
  if (!exists()) return {};
  std::string bytes(kRankIndexMark);
  append_varint(&bytes, next_number_);
  return bytes.append(1, is_complete_ ? '\1' : '\0');
}

Result<RankIndex::Branch> RankIndex::branch_at(Node* node, std::size_t begin) {
  ByteReader in(std::string_view(node->bytes).substr(begin));
  Branch branch{.node = node, .begin = begin};
  branch.separator = in.prefixed();
  branch.count = in.varint();
  branch.child = in.varint();
  branch.end = node->bytes.size() - in.left();
  if (!in.ok() || branch.count == 0) return damaged_ranks("a node is malformed");
  return branch;
}

Result<std::vector<RankIndex::Branch>> RankIndex::branches_of(Node* node) {
  std::vector<Branch> branches;
  for (std::size_t at = 0; at < node->bytes.size(); at = branches.back().end) {
    ASHLAR_TRY_ASSIGN(const Branch branch, branch_at(node, at));
    branches.push_back(branch);
  }
  return branches;
}

void RankIndex::replace(const Branch& branch, std::string_view bytes) {
  branch.node->bytes.replace(branch.begin, branch.end - branch.begin, bytes);
  branch.node->is_changed = true;
}

// A node whose last child goes becomes empty, and its own count is then 0 too.
void RankIndex::set_count(const Branch& branch, uint64_t count) {
  replace(branch, count == 0 ? "" : encode_branch(branch.separator, count, branch.child));
}

Result<RankIndex::Node*> RankIndex::load(Collection& collection, uint64_t number) {
  const auto [place, is_new] = nodes_.try_emplace(number);
  Node& node = place->second;
  if (is_new) ASHLAR_TRY(collection.get_item(rank_node_key(number), &node.bytes).status());
  if (node.bytes.empty() || number >= next_number_) return damaged_ranks("a node is missing");
  return &node;
}

uint64_t RankIndex::add_node(std::string_view bytes) {
  nodes_[next_number_] = {std::string(bytes), true};
  return next_number_++;
}

template <typename IsBeyond>
Result<RankIndex::Path> RankIndex::descend(Collection& collection, const IsBeyond& is_beyond) {
  Path path;
  path.branches.reserve(4);
  for (uint64_t number = kRankRoot; path.branches.size() < kMaximumRankDepth;) {
    ASHLAR_TRY_ASSIGN(Node* const node, load(collection, number));
    // set_count() needs each node to be on the path only once.
    if (std::ranges::count(path.branches, node, &Branch::node) > 0) break;
    ByteReader in(node->bytes);
    std::size_t begin = 0;
    for (in.prefixed(); in.ok();) {
      const uint64_t count = in.varint();
      in.varint();
      if (count == 0 || in.left() == 0) break;
      const std::size_t next = node->bytes.size() - in.left();
      const std::string_view separator = in.prefixed();
      if (!is_beyond(separator, path.items_below + count)) {
        path.to = separator;
        break;
      }
      path.items_below += count;
      path.from = separator;
      begin = next;
    }
    if (!in.ok()) return damaged_ranks("a node is malformed");
    ASHLAR_TRY_ASSIGN(const Branch branch, branch_at(node, begin));
    path.branches.push_back(branch);
    if (branch.child == kRankLeaf) return path;
    number = branch.child;
  }
  return damaged_ranks("its nodes form no tree");
}

Result<RankIndex::Path> RankIndex::find(Collection& collection, std::string_view key) {
  return descend(collection, [&](std::string_view separator, uint64_t) {
    // Separators are a few bytes long, for which a call of memcmp() does not pay.
    const auto [left, right] = std::ranges::mismatch(key, separator);
    return right == separator.end() ||
           (left != key.end() && std::char_traits<char>::lt(*right, *left));
  });
}

Status RankIndex::cut_leaf(Items items, const Path& path) {
  const EntryRange range = items.spans.items(items.collection, path.from, path.to, false);
  ASHLAR_TRY_ASSIGN(const std::string_view last_shown, key_after(range, kCutLeafItems - 1));
  const std::string last(last_shown);
  ASHLAR_TRY_ASSIGN(const std::string_view next, key_after(range, 1));
  const std::string_view separator =
      next.substr(0, common_prefix_bytes(last, next, next.size()) + 1);
  const Branch& leaf = path.branches.back();
  replace(leaf, encode_branch(leaf.separator, kCutLeafItems, kRankLeaf) +
                    encode_branch(separator, leaf.count - kCutLeafItems, kRankLeaf));
  return split_nodes(path);
}

// Halves the nodes that have too many children, from the lowest up.
Status RankIndex::split_nodes(const Path& path) {
  for (std::size_t depth = path.branches.size(); depth-- > 0;) {
    Node* const node = path.branches[depth].node;
    ASHLAR_TRY_ASSIGN(const std::vector<Branch> children, branches_of(node));
    if (children.size() <= kMaximumChildren) break;
    const Branch& middle = children[children.size() / 2];
    uint64_t lower_count = 0;
    uint64_t upper_count = 0;
    for (const Branch& child : children) {
      (child.begin < middle.begin ? lower_count : upper_count) += child.count;
    }
    const std::string_view bytes = node->bytes;
    const std::string upper =
        encode_branch(middle.separator, upper_count, add_node(bytes.substr(middle.begin)));
    if (depth == 0) {
      node->bytes = encode_branch({}, lower_count, add_node(bytes.substr(0, middle.begin))) + upper;
    } else {
      const Branch& parent = path.branches[depth - 1];
      node->bytes.resize(middle.begin);
      replace(parent, encode_branch(parent.separator, lower_count, parent.child) + upper);
    }
  }
  return {};
}

Status RankIndex::extend(Items items) {
  if (!exists()) add_node(encode_branch({}, items.collection.size(), kRankLeaf));  // the root
  ASHLAR_TRY_ASSIGN(const Path path, find(items.collection, kNodePrefix));
  is_complete_ = path.branches.back().count <= kMaximumLeafItems;
  return is_complete_ ? Status() : cut_leaf(items, path);
}

Status RankIndex::note_put(Items items, std::string_view key) {
  if (!exists()) return {};
  ASHLAR_TRY_ASSIGN(const Path path, find(items.collection, key));
  return count_put(items, key, path, 0);
}

Status RankIndex::count_put(Items items, std::string_view key, const Path& path,
                            std::size_t depth) {
  for (const Branch& branch : std::span(path.branches).subspan(depth))
    set_count(branch, branch.count + 1);
  if (path.branches.back().count < kMaximumLeafItems) return {};
  ASHLAR_TRY_ASSIGN(const Path changed, find(items.collection, key));
  return cut_leaf(items, changed);
}

Status RankIndex::note_erase(Items items, std::string_view key) {
  if (!exists()) return {};
  if (items.collection.size() < kMinimumItems) return drop(items.collection);
  ASHLAR_TRY_ASSIGN(const Path path, find(items.collection, key));
  for (const Branch& branch : path.branches) set_count(branch, branch.count - 1);
  return {};
}

Status RankIndex::note_move(Items items, std::string_view from, std::string_view to) {
  if (!exists()) return {};
  ASHLAR_TRY_ASSIGN(const Path old, find(items.collection, from));
  if (to >= old.from && to < old.to) return {};
  ASHLAR_TRY_ASSIGN(Path path, find(items.collection, to));
  const auto fork =
      std::ranges::mismatch(old.branches, path.branches, {}, &Branch::begin, &Branch::begin).in1;
  if (fork == old.branches.end()) return damaged_ranks("its separators are out of order");
  const std::size_t bytes = fork->node->bytes.size();
  for (const Branch& branch : std::span(fork, old.branches.end()))
    set_count(branch, branch.count - 1);
  if (fork->node->bytes.size() != bytes) {  // the branches of that node have moved
    ASHLAR_TRY_ASSIGN(path, find(items.collection, to));
  }
  return count_put(items, to, path, static_cast<std::size_t>(fork - old.branches.begin()));
}

// Follows the branches, because a scan for the nodes would cross the tombstones of former ones.
Status RankIndex::drop(Collection& collection) {
  for (std::vector<uint64_t> numbers{kRankRoot}; !numbers.empty();) {
    ASHLAR_TRY_ASSIGN(Node* const node, load(collection, numbers.back()));
    numbers.pop_back();
    ASHLAR_TRY_ASSIGN(const std::vector<Branch> children, branches_of(node));
    for (const Branch& branch : children) {
      if (branch.child != kRankLeaf) numbers.push_back(branch.child);
    }
    *node = {{}, true};
  }
  next_number_ = 0;
  is_complete_ = false;
  return {};
}

Status RankIndex::save(Collection& collection) {
  for (auto& [number, node] : nodes_) {
    if (!std::exchange(node.is_changed, false)) continue;
    const std::string key = rank_node_key(number);
    ASHLAR_TRY(node.bytes.empty() ? collection.erase_item(key)
                                  : collection.put_item(key, node.bytes));
  }
  return {};
}

Result<uint64_t> RankIndex::position_of(Items items, std::string_view key) {
  if (key.empty()) return uint64_t{0};
  ASHLAR_TRY_ASSIGN(const Path path, find(items.collection, key));
  const bool is_late =
      items.spans.is_known() && is_in_upper_half(key, std::max(path.from, items.spans.lowest()),
                                                 std::min(path.to, items.spans.highest()));
  const EntryRange walked = is_late ? items.spans.items(items.collection, key, path.to, false)
                                    : items.spans.items(items.collection, path.from, key, false);
  ASHLAR_TRY_ASSIGN(const uint64_t passed, count_entries(walked));
  const uint64_t in_leaf = path.branches.back().count;
  if (passed > in_leaf) return damaged_ranks("a leaf has too many items");
  return path.items_below + (is_late ? in_leaf - passed : passed);
}

Result<std::string> RankIndex::key_at(Items items, uint64_t position) {
  const auto is_beyond = [&](std::string_view, uint64_t below) { return position >= below; };
  ASHLAR_TRY_ASSIGN(const Path path, descend(items.collection, is_beyond));
  const EntryRange range = items.spans.items(items.collection, path.from, path.to, false);
  ASHLAR_TRY_ASSIGN(const std::string_view key, key_after(range, position - path.items_below));
  return std::string(key);
}

// Returns the number of nodes from this one down. Only those on the way to it stay cached.
Result<uint64_t> RankIndex::verify_node(Items items, uint64_t number, const Branch& parent,
                                        std::string_view to, std::size_t depth) {
  if (depth == kMaximumRankDepth || nodes_.contains(number)) {
    return damaged_ranks("its nodes form no tree");
  }
  ASHLAR_TRY_ASSIGN(Node* const node, load(items.collection, number));
  ASHLAR_TRY_ASSIGN(std::vector<Branch> children, branches_of(node));
  children.front().separator = parent.separator;
  uint64_t node_count = 1;
  uint64_t item_count = 0;
  for (const Branch& branch : children) {
    const std::string_view end = &branch == &children.back() ? to : (&branch + 1)->separator;
    if (branch.separator >= end) return damaged_ranks("its separators are out of order");
    item_count += branch.count;
    if (branch.child != kRankLeaf) {
      ASHLAR_TRY_ASSIGN(const uint64_t below,
                        verify_node(items, branch.child, branch, end, depth + 1));
      node_count += below;
      continue;
    }
    ASHLAR_TRY_ASSIGN(const uint64_t in_leaf,
                      count_entries(items.collection.items(branch.separator, end)));
    if (in_leaf != branch.count) return damaged_ranks("a leaf has the wrong count");
  }
  if (item_count != parent.count) return damaged_ranks("a node has the wrong count");
  nodes_.erase(number);
  return node_count;
}

Status RankIndex::verify(Items items) {
  uint64_t reachable = 0;
  if (exists()) {
    nodes_.clear();
    const Branch whole{.count = items.collection.size()};
    ASHLAR_TRY_ASSIGN(reachable, verify_node(items, kRankRoot, whole, kNodePrefix, 0));
  }
  ASHLAR_TRY_ASSIGN(const uint64_t stored, count_entries(items.collection.items(kNodePrefix, {})));
  return stored == reachable ? Status() : damaged_ranks("a node has no parent");
}

}  // namespace ashlar::redis
