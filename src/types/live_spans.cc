#include "types/live_spans.h"

#include <algorithm>
#include <bit>
#include <memory>
#include <span>
#include <utility>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "base/key_space.h"
#include "base/try.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kSpanBoundBytes = LiveSpans::kBoundBytes;
// The head is rewritten with every change, so the spans must stay small. Two always fit.
constexpr std::size_t kMaximumSpans = 8;
constexpr std::size_t kMaximumSpanBytes = 4 * kSpanBoundBytes;
constexpr std::size_t kUsualEncodedBytes = 64;
// Crossing fewer tombstones than this costs less than another seek.
constexpr uint64_t kTombstonesWorthASeek = 32;

std::string_view span_bound_of(std::string_view key) {
  return key.substr(0, kSpanBoundBytes);
}

// The first key after all those that have this bound; empty if there is none.
std::string end_of_span_bound(std::string_view bound) {
  if (bound.size() == kSpanBoundBytes) return end_of_prefix(bound);
  std::string end(bound.size() + 1, '\0');
  bound.copy(end.data(), bound.size());
  return end;
}

// The binary logarithm of the distance between two keys, read as fractions.
int log_distance(std::string_view low, std::string_view high) {
  const auto common = static_cast<std::size_t>(std::ranges::mismatch(low, high).in1 - low.begin());
  const uint64_t rest = order_prefix64(high.substr(common)) - order_prefix64(low.substr(common));
  return static_cast<int>(std::bit_width(rest)) - 8 * static_cast<int>(common);
}

// The items of several key ranges in turn.
class SpanCursor final : public Cursor {
 public:
  // The last of `parts` is read first.
  SpanCursor(Collection& collection, std::vector<StoredRange> parts, bool reverse,
             uint64_t expected)
      : collection_(collection), parts_(std::move(parts)), reverse_(reverse), expected_(expected) {
    show();
  }
  void next() override {
    if (items_.begin() != items_.end()) ++items_.begin();
    show();
  }
  const Status& status() const override { return items_.status(); }

 private:
  void show() {
    while (items_.begin() == items_.end() && items_.status().ok() && !parts_.empty()) {
      part_ = std::move(parts_.back());
      parts_.pop_back();
      const bool has_one_key = part_.to.size() == part_.from.size() + 1 &&
                               part_.to.back() == '\0' && part_.to.starts_with(part_.from);
      if (!has_one_key) {
        items_ = {};  // so that the next cursor can use its iterators
        items_ = collection_.items(part_.from, part_.to, reverse_, expected_);
      } else if (show_only_key()) {
        return;
      }
    }
    valid_ = items_.begin() != items_.end();
    if (valid_) entry_ = whole_entry(*items_.begin());
  }

  // A point read costs less than opening a scan.
  bool show_only_key() {
    const Result<bool> found = collection_.get_item(part_.from, &value_);
    if (!found.ok()) items_ = EntryRange(found.status());
    entry_ = {part_.from, value_};
    valid_ = found.value_or(false);
    return valid_;
  }

  Collection& collection_;
  std::vector<StoredRange> parts_;
  const bool reverse_;
  const uint64_t expected_;
  StoredRange part_;
  std::string value_;
  EntryRange items_;
};

}  // namespace

Result<LiveSpans> LiveSpans::decode(std::string_view bytes) {
  LiveSpans decoded;
  if (bytes.empty()) return decoded;
  ByteReader reader(bytes);
  decoded.gap_above_ = reader.varint();
  auto& spans = decoded.spans_;
  spans.reserve(kMaximumSpans);
  do {
    const uint64_t gap = reader.varint();
    const std::string_view first = reader.prefixed();
    std::string_view last = reader.prefixed();
    if (last.empty()) last = first;
    const std::string_view previous = spans.empty() ? std::string_view() : spans.back().last.view();
    if (!reader.ok() || first <= previous || last < first || spans.size() == kMaximumSpans ||
        std::max(first.size(), last.size()) > kSpanBoundBytes) {
      return Status::corruption("the head of a sorted set has malformed bounds");
    }
    spans.emplace_back(first, last, gap);
  } while (reader.left() > 0);
  return decoded;
}

std::string LiveSpans::encode() const {
  std::string bytes;
  if (spans_.empty()) return bytes;
  bytes.reserve(kUsualEncodedBytes * spans_.size());
  append_varint(&bytes, gap_above_);
  for (const Span& span : spans_) {
    append_varint(&bytes, span.gap_below);
    append_prefixed(&bytes, span.first);
    append_prefixed(&bytes, span.last.view() == span.first ? std::string_view() : span.last.view());
  }
  return bytes;
}

std::size_t LiveSpans::first_reaching(std::string_view bound) const {
  std::size_t index = 0;
  while (index < spans_.size() && spans_[index].last < bound) ++index;
  return index;
}

uint64_t& LiveSpans::gap_below(std::size_t index) {
  return index < spans_.size() ? spans_[index].gap_below : gap_above_;
}

bool LiveSpans::covers(std::string_view key) const {
  const std::string_view bound = span_bound_of(key);
  const std::size_t index = first_reaching(bound);
  return !is_known() || (index < spans_.size() && spans_[index].first <= bound);
}

bool LiveSpans::is_within(std::string_view from, std::string_view to) const {
  if (from.empty() && to.empty()) return true;
  if (!is_known() || from > lowest()) return false;
  const std::string end = end_of_span_bound(highest());
  return to.empty() || (!end.empty() && end <= to);
}

void LiveSpans::note_put(std::string_view key) {
  if (covers(key)) return;
  const std::string_view bound = span_bound_of(key);
  const std::size_t index = first_reaching(bound);
  const uint64_t gap = gap_below(index);
  if (gap >= kTombstonesWorthASeek) {
    // The tombstones may be on either side, so both parts of the gap keep its estimate.
    spans_.insert(spans_.begin() + static_cast<std::ptrdiff_t>(index), Span(bound, bound, gap));
  } else if (index < spans_.size()) {
    spans_[index].first = bound;
  } else {
    spans_.back().last = bound;
  }
  while (is_too_large()) close_least_useful_gap();
}

void LiveSpans::note_erase(std::string_view key) {
  const std::string_view bound = span_bound_of(key);
  const std::size_t index = first_reaching(bound);
  if (index == spans_.size()) return;
  Span& span = spans_[index];
  ++span.erased;
  span.first_is_stale |= span.first == bound;
  span.last_is_stale |= span.last == bound;
}

void LiveSpans::note_end(std::string_view key, bool is_last) {
  const std::string_view bound = span_bound_of(key);
  const std::size_t index = first_reaching(bound);
  if (index == spans_.size()) return;
  Span& span = spans_[index];
  if (!std::exchange(is_last ? span.last_is_stale : span.first_is_stale, false)) return;
  (is_last ? span.last : span.first) = bound;
  gap_below(is_last ? index + 1 : index) += std::exchange(span.erased, 0);
}

bool LiveSpans::is_too_large() const {
  std::size_t bytes = 0;
  for (const Span& span : spans_) bytes += span.first.size() + span.last.size();
  return spans_.size() > kMaximumSpans || bytes > kMaximumSpanBytes;
}

// Among gaps with about the same estimate, the narrowest is likely to have the fewest tombstones.
void LiveSpans::close_least_useful_gap() {
  const auto use_of = [&](std::size_t index) {
    return std::pair(std::bit_width(spans_[index].gap_below),
                     log_distance(spans_[index - 1].last, spans_[index].first));
  };
  std::size_t least = 1;
  for (std::size_t index = 2; index < spans_.size(); ++index) {
    if (use_of(index) < use_of(least)) least = index;
  }
  Span& joined = spans_[least - 1];
  joined.last = spans_[least].last;
  joined.last_is_stale = spans_[least].last_is_stale;
  joined.erased += spans_[least].erased;
  spans_.erase(spans_.begin() + static_cast<std::ptrdiff_t>(least));
}

// False if the span has no item left.
Result<bool> LiveSpans::shrink_span(Collection& collection, std::size_t index) {
  Span& span = spans_[index];
  const uint64_t erased = std::exchange(span.erased, 0);
  for (const bool at_last : {false, true}) {
    if (!std::exchange(at_last ? span.last_is_stale : span.first_is_stale, false)) continue;
    const EntryRange live = collection.items(span.first, end_of_span_bound(span.last), at_last, 1);
    ASHLAR_TRY(live.status());
    if (live.begin() == live.end()) {
      gap_below(index + 1) = std::max(gap_below(index + 1), span.gap_below) + erased;
      return false;
    }
    (at_last ? span.last : span.first) = span_bound_of((*live.begin()).key);
    gap_below(at_last ? index + 1 : index) += erased;
  }
  return true;
}

Status LiveSpans::shrink(Collection& collection) {
  if (!is_known() && !collection.is_inline()) {
    Span& all = spans_.emplace_back(std::string(1, '\0'), std::string(kSpanBoundBytes, '\xff'), 0);
    all.first_is_stale = all.last_is_stale = true;
  }
  for (std::size_t index = spans_.size(); index-- > 0;) {
    ASHLAR_TRY_ASSIGN(const bool has_items, shrink_span(collection, index));
    if (!has_items) spans_.erase(spans_.begin() + static_cast<std::ptrdiff_t>(index));
  }
  while (is_too_large()) close_least_useful_gap();
  return {};
}

EntryRange LiveSpans::items(Collection& collection, std::string_view from, std::string_view to,
                            bool reverse, uint64_t expected) const {
  if (!to.empty() && from >= to) return {};
  if (!is_known()) return collection.items(from, to, reverse, expected);
  if (spans_.size() == 1) {
    const std::string end = end_of_span_bound(highest());
    if (to.empty() || (!end.empty() && end < to)) to = end;
    from = std::max(from, lowest());
    return to.empty() || from < to ? collection.items(from, to, reverse, expected) : EntryRange();
  }
  std::vector<StoredRange> parts;
  parts.reserve(spans_.size());
  for (const Span& span : std::span(spans_).subspan(first_reaching(span_bound_of(from)))) {
    if (!to.empty() && to <= span.first) break;
    StoredRange part{std::string(std::max<std::string_view>(from, span.first)),
                     end_of_span_bound(span.last)};
    if (!to.empty() && (part.to.empty() || to < part.to)) part.to = to;
    if (part.to.empty() || part.from < part.to) parts.push_back(std::move(part));
  }
  if (parts.size() == 1) return collection.items(parts[0].from, parts[0].to, reverse, expected);
  if (!reverse) std::ranges::reverse(parts);
  return EntryRange(std::make_unique<SpanCursor>(collection, std::move(parts), reverse, expected));
}

}  // namespace ashlar::redis
