#include "cluster/commit/footprint.h"

#include <algorithm>

#include "base/mutants.h"
#include "base/range_tombstones.h"
#include "txn/key_ranges.h"

namespace ashlar::cluster {
namespace {

bool ranges_meet(const std::vector<KeyRange>& some, const std::vector<KeyRange>& joined) {
  return std::ranges::any_of(some, [&](const KeyRange& range) {
    const auto next = std::ranges::partition_point(
        joined, [&](const KeyRange& each) { return !before_end(range.from, each.to); });
    return next != joined.end() && before_end(next->from, range.to);
  });
}

}  // namespace

std::vector<KeyRange> join_ranges(const std::vector<KeyRange>& ranges) {
  KeyRanges joined;
  for (const auto& [from, to] : ranges) {
    if (before_end(from, to)) joined.add(from, to);
  }
  std::vector<KeyRange> result;
  for (const auto& [from, to] : joined) result.push_back({std::string(from), std::string(to)});
  return result;
}

bool Footprint::conflicts_with(const Footprint& other) const {
  return rules != other.rules || ranges_meet(writes, other.writes) ||
         (ranges_meet(writes, other.reads) && !ASHLAR_MUTANT("write-passes-held-read")) ||
         (ranges_meet(other.writes, reads) && !ASHLAR_MUTANT("read-passes-held-write"));
}

}  // namespace ashlar::cluster
