// A sorted set: names with scores, ordered by score and then by name.
//
//   members   name -> score
//   items     | score | name |                        -> nothing   for a name below 1,024 bytes
//             | score | 1,024 bytes of it | SHA-256 | -> name      for a longer one
//             and the nodes of types/rank_index.h
//   metadata  see types/rank_index.h and types/live_spans.h
//
// A score is the 8 bytes of a double, big-endian, with the sign bit inverted if it is positive and
// all bits inverted if it is negative, so that bytes sort as numbers. -0 is stored as 0.
//
// Example ("a" with the score 1):
//   member  61 -> bf f0 00 00 00 00 00 00
//   item    bf f0 00 00 00 00 00 00 61
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "ashlar/result.h"
#include "types/collection.h"
#include "types/live_spans.h"
#include "types/rank_index.h"

namespace ashlar::redis {

// Inclusive, counted in the direction of the selection. A negative rank counts from the end.
struct RankRange {
  int64_t start = 0;
  int64_t stop = -1;
};

struct ScoreBound {
  double score = 0;
  bool is_exclusive = false;
};
struct ScoreRange {
  ScoreBound min;
  ScoreBound max;
};

struct NameBound {
  enum Kind : unsigned char { kLowest, kHighest, kInclusive, kExclusive };
  Kind kind = kLowest;
  std::string_view name{};
};
// Meant for sets whose scores are all equal. In others it selects the first stretch of members
// that are within the bounds, as Redis does for a small set.
struct NameRange {
  NameBound min;
  NameBound max;
};

// Some consecutive members; by default all, ascending.
struct MemberSelection {
  std::variant<RankRange, ScoreRange, NameRange> range{};
  bool reverse = false;
  // These do not apply to a RankRange.
  uint64_t offset = 0;
  uint64_t limit = std::numeric_limits<uint64_t>::max();
};

// Scores are never NaN. Stored bytes that do not have the format above give kCorruption. The rules
// of Collection apply: save() once after any change, and drop the object after an error.
class SortedSet {
 public:
  // The name is valid during the call. It may read and write other keys.
  using Visit = std::function<Status(std::string_view name, double score)>;

  // The set at `key`, or a new empty one if the key is absent. kWrongType for another type.
  static Result<SortedSet> open(Store& store, Key key);
  // Of a collection of the type kSortedSet.
  static Result<SortedSet> open(Collection collection);
  // A new empty one. Saving it replaces whatever the key holds.
  static Result<SortedSet> replace(Store& store, Key key);

  // The score in a value of the members map.
  static Result<double> decode_score(std::string_view value);

  uint64_t size() const { return collection_.size(); }
  // For the expiry time and for reading the members map. Change members only through this class.
  Collection& collection() { return collection_; }

  Result<std::optional<double>> score(std::string_view name);
  // Adds the member or changes its score. Returns the score that it had.
  Result<std::optional<double>> add(std::string_view name, double score);
  // The caller knows that there is no such member.
  Status add_absent(std::string_view name, double score);
  // False if there was none.
  Result<bool> remove(std::string_view name);
  // Returns how many were removed. `visit`, if given, sees each of them. If that empties the set,
  // only save() may follow. If the removals would not fit into the commit and the store allows
  // staging, the other members are copied to a new collection instead.
  Result<uint64_t> remove(const MemberSelection& selection, const Visit& visit = nullptr);
  Status save();

  // In ascending order.
  Status for_each(const Visit& visit) { return for_each({}, visit); }
  // Without a rank index, these three walk to their position from the nearer end. A long walk asks
  // the store for an index.
  Status for_each(const MemberSelection& selection, const Visit& visit);
  // Of a selection without offset and limit.
  Result<uint64_t> count(const MemberSelection& selection);
  // The number of members before this one, which has this score.
  Result<uint64_t> rank(std::string_view name, double score);

  // Whether the set is large enough for a rank index, and lacks a complete one.
  bool can_extend_ranks() const;
  // Builds a little more of the index. The store must have RankIndex::kFormatVersion.
  Status extend_ranks() { return ranks_.extend(indexed()); }

  // Reads the whole set. kCorruption unless the members, items, size, bounds and rank index agree.
  Status verify();

 private:
  class Walk;
  struct Remainder;

  SortedSet(Collection&& collection, LiveSpans&& spans, RankIndex&& ranks)
      : collection_(std::move(collection)), spans_(std::move(spans)), ranks_(std::move(ranks)) {}

  RankIndex::Items indexed() { return {collection_, spans_}; }
  Status put_item(std::string_view name, double score);
  Status erase_item(std::string_view name, double score);
  Status move_item(std::string_view name, double old_score, double score);
  Result<Remainder> erase_some(Walk walk, const Visit& visit, std::size_t budget_bytes);
  Status copy_without(const Remainder& remainder, bool reverse);
  EntryRange items(std::string_view from, std::string_view to, bool reverse = false);
  void note_walk(uint64_t steps);
  Result<uint64_t> count_items(std::string_view from, std::string_view to);
  Result<uint64_t> count_by_walking(std::string_view from, std::string_view to);
  Result<std::string> item_key_at(uint64_t rank, bool reverse);
  Result<Walk> plan(const MemberSelection& selection);
  Status plan_names(const NameRange& names, Walk* walk);
  Status skip_offset(Walk* walk);

  Collection collection_;
  LiveSpans spans_;
  RankIndex ranks_;
};

}  // namespace ashlar::redis
