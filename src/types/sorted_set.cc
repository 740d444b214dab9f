#include "types/sorted_set.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <set>
#include <utility>

#include "base/coding.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "types/sha256.h"

namespace ashlar::redis {
namespace {

constexpr std::size_t kScoreBytes = 8;
constexpr uint64_t kScoreSignBit = uint64_t{1} << 63;
// A name of at least this length is keyed by its stem, which is this much of it, and its digest.
constexpr std::size_t kStemBytes = 1024;
// Names with one score and stem are sorted in memory, at most this many bytes in one pass.
constexpr std::size_t kStemSortBytes = std::size_t{4} << 20;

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
  std::string key = encode_score(score).append(name.substr(0, kStemBytes));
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

  Status run(SortedSet& set, const Visit& visit) {
    if (limit == 0) return {};
    const EntryRange items = set.items(from, to, reverse);
    for (auto item = items.begin(); limit > 0 && item != items.end();) {
      const std::string_view key = (*item).key;
      ASHLAR_TRY_ASSIGN(const double score, decode_score(key.substr(0, kScoreBytes)));
      if (has_stem(key)) {
        ASHLAR_TRY(run_stem(set, items, score, visit));
        continue;
      }
      ASHLAR_TRY(offer(key.substr(kScoreBytes), score, visit));
      if (limit > 0) ++item;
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

Result<SortedSet> SortedSet::open(Store& store, Key key) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::open(store, key, KeyType::kSortedSet));
  return open(std::move(collection));
}

Result<SortedSet> SortedSet::open(Collection collection) {
  ASHLAR_TRY_ASSIGN(LiveSpans spans, LiveSpans::decode(collection.metadata()));
  return SortedSet(std::move(collection), std::move(spans));
}

Result<SortedSet> SortedSet::replace(Store& store, Key key) {
  ASHLAR_TRY_ASSIGN(Collection collection, Collection::replace(store, key, KeyType::kSortedSet));
  return SortedSet(std::move(collection), LiveSpans());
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
  std::optional<double> old_score;
  if (!is_new) {
    ASHLAR_TRY_ASSIGN(const double replaced, decode_score(old_value));
    old_score = replaced;
    if (replaced == score) return old_score;
    ASHLAR_TRY(erase_item(name, replaced));
  }
  const std::string key = scored_item_key(name, score);
  ASHLAR_TRY(collection_.put_item(key, has_stem(key) ? name : std::string_view()));
  spans_.note_put(key);
  return old_score;
}

Status SortedSet::erase_item(std::string_view name, double score) {
  const std::string key = scored_item_key(name, score);
  spans_.note_erase(key);
  return collection_.erase_item(key);
}

Result<bool> SortedSet::remove(std::string_view name) {
  std::string value;
  ASHLAR_TRY_ASSIGN(const bool found, collection_.erase_member(name, &value));
  if (!found) return false;
  ASHLAR_TRY_ASSIGN(const double score, decode_score(value));
  ASHLAR_TRY(erase_item(name, score));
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
  const auto erase = [&](std::string_view name, double score) -> Status {
    if (visit) ASHLAR_TRY(visit(name, score));
    ASHLAR_TRY_ASSIGN(const bool found, collection_.erase_member(name));
    return found ? erase_item(name, score) : damaged_sorted_set("an item has no member");
  };
  ASHLAR_TRY(walk.run(*this, erase));
  return before - size();
}

Status SortedSet::save() {
  if (size() > 0) ASHLAR_TRY(spans_.save(collection_));
  return collection_.save();
}

EntryRange SortedSet::items(std::string_view from, std::string_view to, bool reverse) {
  return spans_.items(collection_, from, to, reverse);
}

// Counts the items inside and outside the range in step, until either kind runs out.
Result<uint64_t> SortedSet::count_items(std::string_view from, std::string_view to) {
  if (spans_.is_within(from, to)) return size();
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
  return inside.begin() == inside.end() ? counted : size() - counted;
}

Result<SortedSet::Walk> SortedSet::plan(const MemberSelection& selection) {
  Walk walk;
  walk.reverse = selection.reverse;
  if (const auto* ranks = std::get_if<RankRange>(&selection.range)) {
    ASHLAR_TRY(plan_ranks(*ranks, &walk));
    return walk;
  }
  if (selection.offset >= size()) return walk;
  walk.offset = selection.offset;
  walk.limit = selection.limit;
  if (const auto* scores = std::get_if<ScoreRange>(&selection.range)) {
    walk.from = encode_score(scores->min.score, scores->min.is_exclusive);
    walk.to = encode_score(scores->max.score, !scores->max.is_exclusive);
  } else {
    ASHLAR_TRY(plan_names(std::get<NameRange>(selection.range), &walk));
  }
  return walk;
}

Status SortedSet::plan_ranks(const RankRange& ranks, Walk* walk) {
  const auto count = static_cast<int64_t>(std::min<uint64_t>(size(), INT64_MAX));
  const int64_t start = ranks.start < 0 ? std::max<int64_t>(ranks.start + count, 0) : ranks.start;
  const int64_t stop = ranks.stop < 0 ? ranks.stop + count : std::min(ranks.stop, count - 1);
  if (start > stop) return {};
  walk->offset = static_cast<uint64_t>(start);
  walk->limit = static_cast<uint64_t>(stop - start) + 1;
  if (start <= count / 2) return {};

  // Find the first item from the other end, and begin there.
  const EntryRange back = items({}, {}, !walk->reverse);
  for (int64_t rank = count - 1; rank > start && back.begin() != back.end(); --rank) ++back.begin();
  ASHLAR_TRY(back.status());
  if (back.begin() == back.end()) return damaged_sorted_set("it has fewer items than its size");
  const std::string_view key = (*back.begin()).key;
  if (walk->reverse) {
    walk->to = stem_end(key);
  } else {
    walk->from = stem_begin(key);
  }
  uint64_t skipped = walk->offset;
  if (has_stem(key)) {
    ASHLAR_TRY_ASSIGN(const uint64_t remaining, count_items(walk->from, walk->to));
    skipped = size() - remaining;
  }
  walk->offset -= skipped;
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

Result<std::optional<uint64_t>> SortedSet::rank(std::string_view name) {
  ASHLAR_TRY_ASSIGN(const std::optional<double> found, score(name));
  if (!found) return std::optional<uint64_t>();
  const std::string stem = encode_score(*found).append(name.substr(0, kStemBytes));
  ASHLAR_TRY_ASSIGN(uint64_t rank, count_items({}, stem));
  if (has_stem(stem)) {
    const EntryRange alike = items(stem, stem_end(stem));
    for (const Entry& item : alike) rank += item.value < name ? 1 : 0;
    ASHLAR_TRY(alike.status());
  }
  return std::optional(rank);
}

Status SortedSet::verify() {
  uint64_t item_count = 0;
  const EntryRange all_items = collection_.items({}, {});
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
  if (item_count == size() && member_count == size()) return {};
  return damaged_sorted_set("its size is " + std::to_string(size()) + ", but it has " +
                            std::to_string(member_count) + " members and " +
                            std::to_string(item_count) + " items");
}

}  // namespace ashlar::redis
