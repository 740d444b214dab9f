#include "types/sorted_set.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <set>
#include <utility>

#include "base/checksum.h"
#include "base/coding.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "txn/transaction_state.h"
#include "types/rank_requests.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kScoreBytes = 8;
constexpr uint64_t kScoreSignBit = uint64_t{1} << 63;
// A name of at least this length is keyed by its stem, which is this much of it, and its digest.
constexpr std::size_t kStemBytes = 1024;
// Names with one score and stem are sorted in memory, at most this many bytes in one pass.
constexpr std::size_t kStemSortBytes = std::size_t{4} << 20;
// Walking past fewer members than this costs less than a search in the rank index.
constexpr uint64_t kShortWalk = 64;
// A sliding window drops about so many members at a time.
constexpr uint64_t kUsualTrim = 4;
// A walk past so many asks for a rank index.
constexpr uint64_t kLongWalk = 512;
// After removals of this size, the rest of a range is measured before it is removed.
constexpr std::size_t kUnmeasuredRemovalBytes = std::size_t{256} << 10;
// Copying a member costs about as much as removing this many.
constexpr uint64_t kRemovalsPerCopy = 2;

Status damaged_sorted_set(std::string_view what) {
  return Status::corruption("a sorted set is damaged: " + std::string(what));
}

// With `after`, the first key after all those with this score.
std::string encode_score(double score, bool after = false) {
  const auto bits = std::bit_cast<uint64_t>(score == 0 ? 0.0 : score);
  const uint64_t ordered = (bits & kScoreSignBit) != 0 ? ~bits : bits | kScoreSignBit;
  std::string bytes;
  append_fixed(&bytes, __builtin_bswap64(ordered + (after ? 1 : 0)));
  return bytes;
}

std::string scored_item_key(std::string_view name, double score) {
  std::string key = encode_score(score);
  key.append(name.substr(0, kStemBytes));
  if (name.size() >= kStemBytes) key += sha256_digest(name);
  return key;
}

bool has_stem(std::string_view key) {
  return key.size() >= kScoreBytes + kStemBytes;
}

// The bounds of the items that must be read to place this one among its neighbours.
std::string_view stem_begin(std::string_view key) {
  return key.substr(0, kScoreBytes + kStemBytes);
}
std::string stem_end(std::string_view key) {
  return has_stem(key) ? end_of_prefix(stem_begin(key)) : std::string(key) + '\0';
}

std::string_view name_of_item(const Entry& item) {
  return has_stem(item.key) ? item.value : item.key.substr(kScoreBytes);
}

// What the two tombstones of a member take in a transaction, at most.
std::size_t removal_bytes(std::string_view name) {
  constexpr std::size_t kBytesBesideName = 120;
  return 2 * (kBytesBesideName + std::min(name.size(), kStemBytes + 32));
}

// Whether the name is on the inner side of a lower or an upper bound.
bool satisfies_bound(std::string_view name, const NameBound& bound, bool is_upper) {
  if (bound.kind == NameBound::kLowest) return !is_upper;
  if (bound.kind == NameBound::kHighest) return is_upper;
  if (name == bound.name) return bound.kind == NameBound::kInclusive;
  return (name < bound.name) == is_upper;
}

// Where the members with this encoded score pass the bound. Approximate if its name has a stem.
std::string key_of_bound(std::string_view score, const NameBound& bound, bool is_upper) {
  if (bound.kind == NameBound::kLowest) return std::string(score);
  if (bound.kind == NameBound::kHighest) return end_of_prefix(score);
  std::string key = std::string(score).append(bound.name.substr(0, kStemBytes));
  const bool is_after =
      has_stem(key) ? is_upper : is_upper == (bound.kind == NameBound::kInclusive);
  return is_after ? stem_end(key) : key;
}

// The first few names of one score and stem, in the order of a walk.
class StemBatch {
 public:
  explicit StemBatch(bool reverse) : names_(Order{reverse}) {}

  // Replaces the names with those that follow them. Advances `items` beyond the stem.
  Status fill(const EntryRange& items, std::string_view stem) {
    std::optional<std::string> passed;
    if (!names_.empty()) passed = std::move(names_.extract(std::prev(names_.end())).value());
    names_.clear();
    bytes_ = 0;
    has_more_ = false;
    for (auto item = items.begin(); item != items.end() && (*item).key.starts_with(stem); ++item) {
      const std::string_view name = (*item).value;
      if (!passed || names_.key_comp()(*passed, name)) offer(name);
    }
    return items.status();
  }
  const auto& names() const { return names_; }
  bool has_more() const { return has_more_; }

 private:
  struct Order {
    bool reverse;
    bool operator()(std::string_view a, std::string_view b) const {
      return reverse ? a > b : a < b;
    }
  };

  void offer(std::string_view name) {
    if (has_more_ && names_.key_comp()(*names_.rbegin(), name)) return;
    if (names_.emplace(name).second) bytes_ += name.size();
    while (bytes_ > kStemSortBytes && names_.size() > 1) {
      bytes_ -= names_.extract(std::prev(names_.end())).value().size();
      has_more_ = true;
    }
  }

  std::set<std::string, Order> names_;
  std::size_t bytes_ = 0;
  bool has_more_ = false;
};

}  // namespace

// One pass over the items in [from, to), in the exact order of scores and names.
class SortedSet::Walk {
 public:
  std::string from;
  std::string to;
  bool reverse = false;
  uint64_t offset = 0;
  uint64_t limit = 0;
  // Set if the keys alone do not decide which members are selected.
  std::optional<NameRange> names;
  // Unless null, it may get the key of the item after the last one visited.
  std::string* following = nullptr;

  bool begins_at_end(const LiveSpans& spans) const {
    return offset == 0 && !names && (reverse ? to.empty() : from <= spans.lowest());
  }

  Status run(SortedSet& set, const Visit& visit) {
    if (limit == 0) return {};
    const uint64_t expected =
        limit < kShortWalk && offset < kShortWalk ? offset + limit + 1 : UINT64_MAX;
    // Reading one item too many saves a second scan for the set's new first item.
    const bool passes_end = following != nullptr && !reverse && to > set.spans_.lowest();
    const EntryRange items =
        set.spans_.items(set.collection_, from, passes_end ? std::string_view() : to, reverse,
                         passes_end ? kUsualTrim : expected);
    for (auto item = items.begin(); limit > 0 && item != items.end();) {
      const std::string_view key = (*item).key;
      if (passes_end && key >= to) {
        *following = key;
        break;
      }
      ASHLAR_TRY_ASSIGN(const double score, decode_score(key.substr(0, kScoreBytes)));
      if (has_stem(key)) {
        ASHLAR_TRY(run_stem(set, items, score, visit));
        continue;
      }
      ASHLAR_TRY(offer(key.substr(kScoreBytes), score, visit));
      if (limit > 0 || following != nullptr) ++item;
      if (limit == 0 && following != nullptr && item != items.end()) *following = (*item).key;
    }
    return items.status();
  }

 private:
  // Items with one stem are stored in the order of their digests.
  Status run_stem(SortedSet& set, const EntryRange& items, double score, const Visit& visit) {
    const std::string stem(stem_begin((*items.begin()).key));
    StemBatch batch(reverse);
    ASHLAR_TRY(batch.fill(items, stem));
    while (true) {
      for (const std::string& name : batch.names()) {
        ASHLAR_TRY(offer(name, score, visit));
        if (limit == 0) return {};
      }
      if (!batch.has_more()) return {};
      ASHLAR_TRY(batch.fill(set.items(stem, stem_end(stem), reverse), stem));
    }
  }

  Status offer(std::string_view name, double score, const Visit& visit) {
    if (names) {
      const bool is_first = !has_begun_;
      if (is_first && !satisfies_bound(name, reverse ? names->max : names->min, reverse)) return {};
      has_begun_ = true;
      const bool is_checked = is_first || offset == 0;
      if (is_checked && !satisfies_bound(name, reverse ? names->min : names->max, !reverse)) {
        limit = 0;
        return {};
      }
    }
    if (offset > 0) {
      --offset;
      return {};
    }
    --limit;
    return visit(name, score);
  }

  bool has_begun_ = false;
};

// The members of a removal that are not yet erased.
struct SortedSet::Remainder {
  std::string first_name;
  uint64_t count = 0;
  std::size_t bytes = 0;  // of their tombstones
};

Result<SortedSet> SortedSet::open(Store& store, Key key) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(store, key, KeyType::kSortedSet));
  return open(std::move(collection));
}

Result<SortedSet> SortedSet::open(Collection collection) {
  std::string_view metadata = collection.metadata();
  ASHLAR_TRY_ASSIGN(RankIndex ranks, RankIndex::decode(&metadata));
  ASHLAR_TRY_ASSIGN(LiveSpans spans, LiveSpans::decode(metadata));
  return SortedSet(std::move(collection), std::move(spans), std::move(ranks));
}

Result<SortedSet> SortedSet::replace(Store& store, Key key) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::replace(store, key, KeyType::kSortedSet));
  return SortedSet(std::move(collection), LiveSpans(), RankIndex());
}

Result<double> SortedSet::decode_score(std::string_view value) {
  if (value.size() != kScoreBytes) return damaged_sorted_set("a score has the wrong length");
  const uint64_t ordered = order_prefix64(value);
  const uint64_t bits = (ordered & kScoreSignBit) != 0 ? ordered ^ kScoreSignBit : ~ordered;
  const auto score = std::bit_cast<double>(bits);
  if (std::isnan(score) || bits == kScoreSignBit) return damaged_sorted_set("a score is invalid");
  return score;
}

Result<std::optional<double>> SortedSet::score(std::string_view name) {
  std::string value;
  ASHLAR_TRY_ASSIGN(const bool found, collection_.get_member(name, &value));
  if (!found) return std::optional<double>();
  ASHLAR_TRY_ASSIGN(const double score, decode_score(value));
  return std::optional(score);
}

Result<std::optional<double>> SortedSet::add(std::string_view name, double score) {
  std::string old_value;
  ASHLAR_TRY_ASSIGN(const bool is_new,
                    collection_.put_member(name, encode_score(score), &old_value));
  if (is_new) {
    ASHLAR_TRY(put_item(name, score));
    return std::optional<double>();
  }
  ASHLAR_TRY_ASSIGN(const double replaced, decode_score(old_value));
  if (replaced != score) ASHLAR_TRY(move_item(name, replaced, score));
  return std::optional(replaced);
}

Status SortedSet::add_absent(std::string_view name, double score) {
  ASHLAR_TRY(collection_.put_absent_member(name, encode_score(score)));
  return put_item(name, score);
}

Status SortedSet::put_item(std::string_view name, double score) {
  const std::string key = scored_item_key(name, score);
  ASHLAR_TRY(collection_.put_item(key, has_stem(key) ? name : std::string_view()));
  spans_.note_put(key);
  return ranks_.note_put(indexed(), key);
}

Status SortedSet::erase_item(std::string_view name, double score) {
  const std::string key = scored_item_key(name, score);
  spans_.note_erase(key);
  ASHLAR_TRY(collection_.erase_item(key));
  return ranks_.note_erase(indexed(), key);
}

Status SortedSet::move_item(std::string_view name, double old_score, double score) {
  const std::string from = scored_item_key(name, old_score);
  const std::string to = scored_item_key(name, score);
  ASHLAR_TRY(collection_.erase_item(from));
  ASHLAR_TRY(collection_.put_item(to, has_stem(to) ? name : std::string_view()));
  collection_.note_tombstone();
  spans_.note_erase(from);
  spans_.note_put(to);
  return ranks_.note_move(indexed(), from, to);
}

Result<bool> SortedSet::remove(std::string_view name) {
  std::string value;
  ASHLAR_TRY_ASSIGN(const bool found, collection_.erase_member(name, &value));
  if (!found) return false;
  ASHLAR_TRY_ASSIGN(const double score, decode_score(value));
  ASHLAR_TRY(erase_item(name, score));
  collection_.note_tombstone();
  return true;
}

Result<uint64_t> SortedSet::remove(const MemberSelection& selection, const Visit& visit) {
  const uint64_t before = size();
  ASHLAR_TRY_ASSIGN(Walk walk, plan(selection));
  if (!walk.names && walk.offset == 0 && walk.limit >= before &&
      spans_.is_within(walk.from, walk.to)) {
    // Saving deletes the key, and leaves the members to the sweeper.
    if (visit) ASHLAR_TRY(walk.run(*this, visit));
    collection_.set_size(0);
    return before;
  }
  Store& store = collection_.store();
  const bool may_copy = store.may_stage();
  const bool measures = may_copy || store.has_writer_fallback();
  ASHLAR_TRY_ASSIGN(const Remainder rest,
                    erase_some(walk, visit, measures ? kUnmeasuredRemovalBytes : SIZE_MAX));
  if (rest.count == 0) return before - size();
  const bool fits = store.transaction().held_bytes() + rest.bytes <= store.commit_limit();
  // Give up now, instead of filling a write set that cannot be committed.
  if (!fits && !may_copy) return Status::too_large("the removal exceeds one commit");
  if (may_copy && (!fits || rest.count > kRemovalsPerCopy * (size() - rest.count))) {
    ASHLAR_TRY(copy_without(rest, walk.reverse));
  } else {
    walk.limit = rest.count;
    ASHLAR_TRY(erase_some(walk, nullptr, SIZE_MAX).status());
  }
  return before - size();
}

// Visits all members of the walk, and erases them until their tombstones exceed the budget.
Result<SortedSet::Remainder> SortedSet::erase_some(Walk walk, const Visit& visit,
                                                   std::size_t budget_bytes) {
  Remainder rest;
  std::size_t erased_bytes = 0;
  std::string following;
  if (spans_.is_known() && walk.begins_at_end(spans_)) walk.following = &following;
  ASHLAR_TRY(walk.run(*this, [&](std::string_view name, double score) -> Status {
    if (visit) ASHLAR_TRY(visit(name, score));
    if (erased_bytes > budget_bytes) {
      if (rest.count++ == 0) rest.first_name = name;
      rest.bytes += removal_bytes(name);
      return {};
    }
    erased_bytes += removal_bytes(name);
    ASHLAR_TRY(collection_.erase_present_member(name));
    return erase_item(name, score);
  }));
  if (rest.count == 0 && !following.empty()) spans_.note_end(following, walk.reverse);
  return rest;
}

// The old collection is left to the sweeper.
Status SortedSet::copy_without(const Remainder& remainder, bool reverse) {
  SortedSet copy(collection_.successor(), LiveSpans(), RankIndex());
  uint64_t skipped = 0;
  ASHLAR_TRY(for_each({RankRange{}, reverse}, [&](std::string_view name, double score) {
    const bool is_removed = skipped == 0 ? name == remainder.first_name : skipped < remainder.count;
    skipped += is_removed ? 1 : 0;
    return is_removed ? Status() : copy.add_absent(name, score);
  }));
  if (copy.size() + remainder.count != size()) {
    return damaged_sorted_set("its items do not match its size");
  }
  *this = std::move(copy);
  return {};
}

Status SortedSet::save() {
  if (size() == 0) return collection_.save();
  ASHLAR_TRY(ranks_.save(collection_));
  ASHLAR_TRY(spans_.shrink(collection_));
  collection_.set_metadata(ranks_.exists() ? ranks_.encode() + spans_.encode() : spans_.encode());
  return collection_.save();
}

EntryRange SortedSet::items(std::string_view from, std::string_view to, bool reverse) {
  return spans_.items(collection_, from, to, reverse);
}

bool SortedSet::can_extend_ranks() const {
  return size() >= kLongWalk && !ranks_.is_complete();
}

void SortedSet::note_walk(uint64_t steps) {
  RankRequests* const requests = collection_.store().rank_requests();
  if (steps >= kLongWalk && requests != nullptr && can_extend_ranks()) {
    requests->add(collection_.key());
  }
}

Result<uint64_t> SortedSet::count_items(std::string_view from, std::string_view to) {
  if (spans_.is_within(from, to)) return size();
  if (!ranks_.is_complete()) return count_by_walking(from, to);
  if (!to.empty() && from >= to) return uint64_t{0};
  ASHLAR_TRY_ASSIGN(const uint64_t begin, ranks_.position_of(indexed(), from));
  ASHLAR_TRY_ASSIGN(const uint64_t end, to.empty() ? size() : ranks_.position_of(indexed(), to));
  if (begin > end || end > size()) return damaged_sorted_set("its rank index has wrong counts");
  return end - begin;
}

// Counts the items inside and outside the range in step, until either kind runs out.
Result<uint64_t> SortedSet::count_by_walking(std::string_view from, std::string_view to) {
  const EntryRange inside = items(from, to);
  uint64_t counted = 0;
  for (const bool is_above : {false, true}) {
    if (is_above ? to.empty() : from.empty()) continue;
    if (inside.begin() == inside.end()) break;
    const EntryRange outside = is_above ? items(to, {}) : items({}, from);
    for (; inside.begin() != inside.end() && outside.begin() != outside.end(); ++counted) {
      ++inside.begin();
      ++outside.begin();
    }
    ASHLAR_TRY(outside.status());
  }
  ASHLAR_TRY(inside.status());
  if (counted > size()) return damaged_sorted_set("it has more items than its size");
  note_walk(counted);
  return inside.begin() == inside.end() ? counted : size() - counted;
}

Result<SortedSet::Walk> SortedSet::plan(const MemberSelection& selection) {
  Walk walk;
  walk.reverse = selection.reverse;
  if (const auto* ranks = std::get_if<RankRange>(&selection.range)) {
    const auto count = static_cast<int64_t>(std::min<uint64_t>(size(), INT64_MAX));
    const int64_t start =
        ranks->start < 0 ? std::max<int64_t>(ranks->start + count, 0) : ranks->start;
    const int64_t stop = ranks->stop < 0 ? ranks->stop + count : std::min(ranks->stop, count - 1);
    if (start > stop) return walk;
    walk.offset = static_cast<uint64_t>(start);
    walk.limit = static_cast<uint64_t>(stop - start) + 1;
  } else if (selection.offset < size()) {
    walk.offset = selection.offset;
    walk.limit = selection.limit;
    if (const auto* scores = std::get_if<ScoreRange>(&selection.range)) {
      walk.from = encode_score(scores->min.score, scores->min.is_exclusive);
      walk.to = encode_score(scores->max.score, !scores->max.is_exclusive);
    } else {
      ASHLAR_TRY(plan_names(std::get<NameRange>(selection.range), &walk));
    }
  }
  if (walk.limit > 0 && walk.offset >= kShortWalk && !walk.names) ASHLAR_TRY(skip_offset(&walk));
  return walk;
}

// Of the item that has this rank in the direction. Without an index it walks from the other end.
Result<std::string> SortedSet::item_key_at(uint64_t rank, bool reverse) {
  uint64_t behind = size() - 1 - rank;
  if (ranks_.is_complete() && behind >= kShortWalk) {
    return ranks_.key_at(indexed(), reverse ? behind : rank);
  }
  note_walk(behind);
  const EntryRange back = items({}, {}, !reverse);
  for (; behind > 0 && back.begin() != back.end(); --behind) ++back.begin();
  ASHLAR_TRY(back.status());
  if (back.begin() == back.end()) return damaged_sorted_set("it has fewer items than its size");
  return std::string((*back.begin()).key);
}

// Moves the walk's start past its offset, where that is quicker than walking.
Status SortedSet::skip_offset(Walk* walk) {
  std::string& start = walk->reverse ? walk->to : walk->from;
  if (!ranks_.is_complete() && (!start.empty() || walk->offset <= size() / 2)) {
    note_walk(walk->offset);
    return {};
  }
  const auto count_before_start = [&]() -> Result<uint64_t> {
    if (start.empty()) return uint64_t{0};
    return walk->reverse ? count_items(start, {}) : count_items({}, start);
  };
  ASHLAR_TRY_ASSIGN(const uint64_t before, count_before_start());
  const uint64_t rank = before + std::exchange(walk->offset, 0);
  if (rank >= size()) {
    walk->limit = 0;
    return {};
  }
  ASHLAR_TRY_ASSIGN(const std::string key, item_key_at(rank, walk->reverse));
  start = walk->reverse ? stem_end(key) : std::string(stem_begin(key));
  if (!has_stem(key)) return {};
  ASHLAR_TRY_ASSIGN(const uint64_t before_stem, count_before_start());
  walk->offset = rank - before_stem;
  return {};
}

Status SortedSet::plan_names(const NameRange& names, Walk* walk) {
  const std::string_view score = spans_.is_known() ? spans_.lowest().substr(0, kScoreBytes) : "";
  if (!score.empty() && spans_.highest().starts_with(score)) {
    walk->from = key_of_bound(score, names.min, false);
    walk->to = key_of_bound(score, names.max, true);
    if (std::max(names.min.name.size(), names.max.name.size()) >= kStemBytes) walk->names = names;
    return {};
  }
  walk->names = names;
  for (const bool is_last : {false, true}) {
    ASHLAR_TRY(for_each({RankRange{0, 0}, is_last}, [&](std::string_view name, double) {
      if (!satisfies_bound(name, is_last ? names.min : names.max, !is_last)) walk->limit = 0;
      return Status();
    }));
  }
  return {};
}

Status SortedSet::for_each(const MemberSelection& selection, const Visit& visit) {
  ASHLAR_TRY_ASSIGN(Walk walk, plan(selection));
  return walk.run(*this, visit);
}

Result<uint64_t> SortedSet::count(const MemberSelection& selection) {
  ASHLAR_TRY_ASSIGN(Walk walk, plan(selection));
  if (walk.limit == 0 || std::holds_alternative<RankRange>(selection.range)) return walk.limit;
  if (!walk.names) return count_items(walk.from, walk.to);
  uint64_t count = 0;
  ASHLAR_TRY(walk.run(*this, [&](std::string_view, double) {
    ++count;
    return Status();
  }));
  return count;
}

Result<uint64_t> SortedSet::rank(std::string_view name, double score) {
  const std::string stem = encode_score(score).append(name.substr(0, kStemBytes));
  ASHLAR_TRY_ASSIGN(uint64_t rank, count_items({}, stem));
  if (has_stem(stem)) {
    const EntryRange alike = items(stem, stem_end(stem));
    for (const Entry& item : alike) rank += item.value < name ? 1 : 0;
    ASHLAR_TRY(alike.status());
  }
  return rank;
}

Status SortedSet::verify() {
  uint64_t item_count = 0;
  const EntryRange all_items = collection_.items({}, RankIndex::kNodePrefix);
  for (const Entry& item : all_items) {
    ASHLAR_TRY_ASSIGN(const double ordered_by, decode_score(item.key.substr(0, kScoreBytes)));
    const std::string_view name = name_of_item(item);
    if (item.key != scored_item_key(name, ordered_by) ||
        (!has_stem(item.key) && !item.value.empty())) {
      return damaged_sorted_set("an item does not match its name");
    }
    ASHLAR_TRY_ASSIGN(const std::optional<double> stored, score(name));
    if (stored != ordered_by) return damaged_sorted_set("an item has no member with its score");
    if (!spans_.covers(item.key)) return damaged_sorted_set("an item is outside the bounds");
    ++item_count;
  }
  ASHLAR_TRY(all_items.status());
  const EntryRange members = collection_.members();
  const auto member_count = static_cast<uint64_t>(std::ranges::distance(members));
  ASHLAR_TRY(members.status());
  if (item_count == size() && member_count == size()) return ranks_.verify(indexed());
  return damaged_sorted_set("its size is " + std::to_string(size()) + ", but it has " +
                            std::to_string(member_count) + " members and " +
                            std::to_string(item_count) + " items");
}

}  // namespace ashlar::redis
