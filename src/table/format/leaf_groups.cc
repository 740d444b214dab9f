#include "table/format/leaf_groups.h"

#include <algorithm>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "table/format/fences.h"
#include "table/format/leaf.h"

namespace ashlar {
namespace {

// Fewer pages are searched as quickly by themselves.
constexpr uint32_t kLeastPages = 4;
// Groups within groups. Each level looks into the leaves once more.
constexpr int kMostLevels = 4;

// The key that a leaf begins with. False if it goes on in the leaf's next page.
bool first_key(const LeafView& leaf, std::string* key) {
  key->assign(leaf.prefix());
  if (!leaf.wide()) {
    key->append(leaf.record(0).suffix);
    return true;
  }
  RecordFront front;
  if (!decode_record_front(leaf.page() + kWideRecordOffset, leaf.content_end(), &front) ||
      front.suffix_bytes > static_cast<uint64_t>(leaf.content_end() - front.body)) {
    return false;
  }
  key->append(front.body, front.suffix_bytes);
  return true;
}

LeafView leaf_at(const char* image, uint32_t page) {
  return LeafView(image + std::size_t{page} * kPageBytes);
}

// Calls `visit(from, to)` for each stretch of kLeastPages and more that have the same head.
template <typename HeadOf, typename Visit>
void for_each_stretch(uint32_t count, HeadOf&& head_of, Visit&& visit) {
  for (uint32_t from = 0; from < count;) {
    uint32_t to = from + 1;
    while (to < count && head_of(to) == head_of(from)) ++to;
    if (to - from >= kLeastPages) visit(from, to);
    from = to;
  }
}

}  // namespace

std::unique_ptr<const LeafGroups> LeafGroups::find(const TableHeader& header, const char* image,
                                                   MemoryBudget* budget) {
  const char* const fences = image + std::size_t{header.fence_page} * kPageBytes;
  const auto fence = [fences](uint32_t number) { return fence_at(fences, number); };
  std::vector<Pages> same;
  for_each_stretch(header.data_page_count, fence,
                   [&](uint32_t from, uint32_t to) { same.push_back({from + 1, to + 1}); });
  if (same.empty()) return nullptr;
  std::unique_ptr<LeafGroups> found(new LeafGroups(budget));
  for (int level = 0; level < kMostLevels && !same.empty(); ++level) {
    std::vector<Pages> next;
    for (const Pages& pages : same) found->add(pages, image, &next);
    same.swap(next);
  }
  if (found->groups_.empty()) return nullptr;
  std::sort(found->groups_.begin(), found->groups_.end(), [](const Group& a, const Group& b) {
    return a.pages.from != b.pages.from ? a.pages.from < b.pages.from : a.pages.to > b.pages.to;
  });
  found->groups_.shrink_to_fit();
  found->heads_.shrink_to_fit();
  found->prefixes_.shrink_to_fit();
  found->memory_.set(found->groups_.size() * sizeof(Group) +
                     found->heads_.size() * sizeof(uint64_t) + found->prefixes_.capacity());
  return found;
}

void LeafGroups::add(const Pages& pages, const char* image, std::vector<Pages>* same) {
  uint32_t last = pages.to - 1;
  while (last > pages.from && !leaf_at(image, last).is_leaf()) --last;
  std::string key;
  std::string last_key;
  if (!leaf_at(image, pages.from).is_leaf() || !first_key(leaf_at(image, pages.from), &key) ||
      !first_key(leaf_at(image, last), &last_key)) {
    return;
  }
  const std::size_t prefix = common_prefix_bytes(key, last_key, key.size());
  const std::size_t heads_at = heads_.size();
  for (uint32_t page = pages.from; page < pages.to; ++page) {
    const LeafView leaf = leaf_at(image, page);
    if (!leaf.is_leaf()) {
      heads_.push_back(heads_.back());  // continues the one before it
      continue;
    }
    if (!first_key(leaf, &key) || key.size() < prefix) return heads_.resize(heads_at);
    heads_.push_back(order_prefix64(std::string_view(key).substr(prefix)));
  }
  groups_.push_back(
      {pages, static_cast<uint32_t>(prefixes_.size()), static_cast<uint32_t>(prefix), heads_at});
  prefixes_.append(last_key, 0, prefix);
  const uint32_t count = pages.to - pages.from;
  for_each_stretch(
      count, [&](uint32_t at) { return heads_[heads_at + at]; },
      [&](uint32_t from, uint32_t to) {
        // All of them: versions of one key, or keys that differ by zeros only.
        if (to - from < count) same->push_back({pages.from + from, pages.from + to});
      });
}

const LeafGroups::Group* LeafGroups::outermost_at(uint32_t page) const {
  const auto found = std::lower_bound(
      groups_.begin(), groups_.end(), page,
      [](const Group& group, uint32_t wanted) { return group.pages.from < wanted; });
  return found != groups_.end() && found->pages.from == page ? &*found : nullptr;
}

const LeafGroups::Group* LeafGroups::within(const Group& group, const Pages& pages) const {
  if (pages.to - pages.from < kLeastPages) return nullptr;
  const Group* const end = groups_.data() + groups_.size();
  for (const Group* at = pages.from == group.pages.from ? &group + 1 : outermost_at(pages.from);
       at != nullptr && at != end && at->pages.from == pages.from; ++at) {
    if (at->pages.to == pages.to) return at;
  }
  return nullptr;
}

bool LeafGroups::narrow(std::string_view key, uint32_t page, uint32_t* from, uint32_t* to) const {
  const Group* group = outermost_at(page);
  if (group == nullptr) return false;
  while (group != nullptr) {
    *from = group->pages.from;
    *to = group->pages.to;
    const std::string_view prefix(prefixes_.data() + group->prefix_at, group->prefix_bytes);
    const int order = key.substr(0, prefix.size()).compare(prefix);
    if (order < 0) *to = *from;
    if (order > 0) *from = *to;
    if (order != 0) return true;
    const uint64_t wanted = order_prefix64(key.substr(prefix.size()));
    const uint64_t* const heads = heads_.data() + group->heads_at;
    const uint64_t* const end = heads + (*to - *from);
    const uint64_t* const first = std::lower_bound(heads, end, wanted);
    const uint64_t* const behind =
        first == end || *first != wanted ? first : std::upper_bound(first, end, wanted);
    *to = *from + static_cast<uint32_t>(behind - heads);
    *from += static_cast<uint32_t>(first - heads);
    group = within(*group, {*from, *to});
  }
  return true;
}

}  // namespace ashlar
