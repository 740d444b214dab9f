#include "txn/key_ranges.h"

#include <iterator>
#include <utility>

#include "base/range_tombstones.h"

namespace ashlar {

std::optional<KeyRanges::Range> KeyRanges::around(std::string_view key) const {
  const auto behind = ranges_.upper_bound(key);
  if (behind == ranges_.begin()) return std::nullopt;
  const auto& [from, to] = *std::prev(behind);
  return before_end(key, to) ? std::optional(Range{from, to}) : std::nullopt;
}

void KeyRanges::add(std::string_view from, std::string_view to) {
  const auto reaches = [](std::string_view end, std::string_view key) {
    return end.empty() || end >= key;
  };
  auto next = ranges_.upper_bound(from);
  const bool joins_last = next != ranges_.begin() && reaches(std::prev(next)->second, from);
  // What may fail comes before anything is changed.
  std::string_view& end =
      (joins_last ? std::prev(next) : ranges_.emplace_hint(next, from, to))->second;
  const auto extend = [&](std::string_view other) {
    if (!end.empty() && reaches(other, end)) end = other;
  };
  extend(to);
  for (; next != ranges_.end() && reaches(end, next->first); next = ranges_.erase(next)) {
    extend(next->second);
  }
}

void KeyRanges::remove(std::string_view from, std::string_view to) {
  cut(from);
  const auto behind = to.empty() ? ranges_.end() : cut(to);
  ranges_.erase(ranges_.lower_bound(from), behind);
}

KeyRanges::Map::iterator KeyRanges::cut(std::string_view key) {
  const auto next = ranges_.lower_bound(key);
  if (next == ranges_.begin()) return next;
  std::string_view& end = std::prev(next)->second;
  if (!before_end(key, end)) return next;
  return ranges_.emplace_hint(next, key, std::exchange(end, key));
}

}  // namespace ashlar
