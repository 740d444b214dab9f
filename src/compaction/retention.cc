#include "compaction/retention.h"

#include <algorithm>
#include <span>

#include "base/limits.h"

namespace ashlar {

std::size_t Retention::stripe_of(SequenceNumber sequence) const {
  const auto end = std::lower_bound(snapshots_.begin(), snapshots_.end(), sequence);
  return static_cast<std::size_t>(end - snapshots_.begin());
}

SequenceNumber Retention::end_of(std::size_t stripe) const {
  return stripe < snapshots_.size() ? snapshots_[stripe] : kMaximumSequence;
}

bool Retention::is_deleted_in_stripe(const EntryView& entry) const {
  return tombstones_.covering(entry.key, end_of(stripe_)) > entry.sequence;
}

std::vector<RangeTombstoneView> Retention::tombstones_within(std::string_view from,
                                                             std::string_view to,
                                                             bool bottom) const {
  std::vector<RangeTombstoneView> kept;
  const auto& fragments = tombstones_.fragments();
  const auto first =
      std::partition_point(fragments.begin(), fragments.end(),
                           [&](const auto& each) { return !before_end(from, each.to); });
  for (const RangeTombstones::Fragment& fragment : std::span(first, fragments.end())) {
    if (!before_end(fragment.from, to)) break;
    const std::string_view low = std::max(fragment.from, from);
    const bool ends_with_fragment = !fragment.to.empty() && before_end(fragment.to, to);
    const std::string_view high = ends_with_fragment ? fragment.to : to;
    // The newest of each stripe.
    SequenceNumber sequence = fragment.newest(kMaximumSequence);
    while (sequence != 0) {
      const std::size_t stripe = stripe_of(sequence);
      if (bottom && stripe == 0) break;  // [KEEP-2]
      kept.push_back({low, high, sequence});
      sequence = stripe == 0 ? 0 : fragment.newest(end_of(stripe - 1));
    }
  }
  return kept;
}

}  // namespace ashlar
