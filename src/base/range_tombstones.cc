#include "base/range_tombstones.h"

#include <algorithm>
#include <queue>
#include <set>
#include <utility>

namespace ashlar {

RangeTombstones::RangeTombstones(std::vector<RangeTombstone> tombstones)
    : owned_(std::make_shared<const std::vector<RangeTombstone>>(std::move(tombstones))),
      tombstones_(owned_->begin(), owned_->end()) {
  make_fragments();
}

RangeTombstones RangeTombstones::borrowing(std::vector<RangeTombstoneView> tombstones) {
  RangeTombstones set;
  set.tombstones_ = std::move(tombstones);
  set.make_fragments();
  return set;
}

RangeTombstones RangeTombstones::fragments_of(std::vector<RangeTombstoneView> tombstones) {
  RangeTombstones set = borrowing(std::move(tombstones));
  set.tombstones_ = std::vector<RangeTombstoneView>();
  return set;
}

void RangeTombstones::make_fragments() {
  std::sort(tombstones_.begin(), tombstones_.end(), tombstone_before);
  fragments_.reserve(tombstones_.size());  // exact if they are disjoint
  std::vector<std::string_view> cuts;
  cuts.reserve(2 * tombstones_.size());
  for (const RangeTombstoneView& tombstone : tombstones_) {
    cuts.push_back(tombstone.from);
    if (!tombstone.to.empty()) cuts.push_back(tombstone.to);
  }
  std::sort(cuts.begin(), cuts.end());
  cuts.erase(std::unique(cuts.begin(), cuts.end()), cuts.end());

  const auto ends_behind = [](const RangeTombstoneView* a, const RangeTombstoneView* b) {
    return !b->to.empty() && before_end(b->to, a->to);
  };
  std::priority_queue<const RangeTombstoneView*, std::vector<const RangeTombstoneView*>,
                      decltype(ends_behind)>
      open(ends_behind);
  std::multiset<SequenceNumber> open_sequences;
  SequenceSet sequences;
  std::size_t next = 0;
  for (std::size_t cut = 0; cut < cuts.size(); ++cut) {
    for (; !open.empty() && !before_end(cuts[cut], open.top()->to); open.pop()) {
      const SequenceNumber sequence = open.top()->sequence;
      open_sequences.erase(open_sequences.find(sequence));
      if (!open_sequences.contains(sequence)) sequences = sequences.without(sequence);
    }
    while (next < tombstones_.size() && tombstones_[next].from == cuts[cut]) {
      const RangeTombstoneView& tombstone = tombstones_[next++];
      const SequenceNumber sequence = tombstone.sequence;
      // Nothing is older than sequence 0.
      const bool deletes = sequence != 0 && before_end(tombstone.from, tombstone.to);
      if (!deletes) continue;
      if (!open_sequences.contains(sequence)) sequences = sequences.with(sequence);
      open_sequences.insert(sequence);
      open.push(&tombstone);
    }
    if (open.empty()) continue;
    Fragment fragment;
    fragment.from = cuts[cut];
    if (cut + 1 < cuts.size()) fragment.to = cuts[cut + 1];
    sequence_bytes_ += sequences.unshared_bytes();
    fragment.sequences = sequences;
    fragments_.push_back(std::move(fragment));
  }
  fragments_.shrink_to_fit();
}

const RangeTombstones::Fragment* RangeTombstones::fragment_of(std::string_view key) const {
  const auto behind = std::upper_bound(
      fragments_.begin(), fragments_.end(), key,
      [](std::string_view k, const Fragment& fragment) { return k < fragment.from; });
  if (behind == fragments_.begin()) return nullptr;
  const Fragment& fragment = *std::prev(behind);
  return before_end(key, fragment.to) ? &fragment : nullptr;
}

}  // namespace ashlar
