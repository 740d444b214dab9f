#include "read/deleted_ranges.h"

#include <algorithm>
#include <iterator>

namespace ashlar {

DeletedRanges::DeletedRanges(const ReadView& view) {
  const auto add = [this](const Memtable& memtable) {
    for (const auto& layer : memtable.range_tombstones().layers()) sets_.push_back(layer.get());
  };
  add(*view.active);
  for (const auto& memtable : view.immutables) add(*memtable);
  if (const RangeTombstones& tables = view.version->range_tombstones(); !tables.empty()) {
    sets_.push_back(&tables);
  }
}

DeletedRanges::Deletion DeletedRanges::covering(std::string_view key,
                                                SequenceNumber visible) const {
  Deletion found;
  for (const RangeTombstones* set : sets_) {
    const RangeTombstones::Fragment* const fragment = set->fragment_of(key);
    const SequenceNumber newest = fragment == nullptr ? 0 : fragment->newest(visible);
    if (newest > found.sequence) found = {newest, fragment->from, fragment->to};
  }
  return found;
}

bool DeletedRanges::find_gap(std::string_view first, std::string_view last) {
  std::string_view begin;
  std::string_view end;
  for (const RangeTombstones* set : sets_) {
    const std::vector<RangeTombstones::Fragment>& fragments = set->fragments();
    const auto behind = std::upper_bound(
        fragments.begin(), fragments.end(), first,
        [](std::string_view key, const auto& fragment) { return key < fragment.from; });
    if (behind != fragments.begin()) {
      const std::string_view before = std::prev(behind)->to;
      if (before_end(first, before)) return false;
      begin = std::max(begin, before);
    }
    if (behind != fragments.end() && before_end(behind->from, end)) end = behind->from;
  }
  knows_gap_ = true;
  gap_begin_ = begin;
  gap_end_ = end;
  return before_end(last, end);
}

}  // namespace ashlar
