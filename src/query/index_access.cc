#include "query/index_access.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <limits>
#include <utility>

#include "base/immediate.h"
#include "base/key_prefix.h"
#include "base/range_tombstones.h"
#include "base/recycled.h"
#include "base/try.h"
#include "document/json_order.h"
#include "query/field_bounds.h"

namespace ashlar {
namespace {

// So many intervals are asked about; the rest is taken to be alike.
constexpr std::size_t kEstimatedIntervals = 20;
// So many bounds are read side by side.
constexpr std::size_t kMergedIntervals = 100;
// Bounds take about so much at most, where values of one field are put behind those of another.
constexpr std::size_t kCombinedBytes = std::size_t{1} << 20;
// Inside run_immediately(), an access has no more intervals.
constexpr std::size_t kMaximumImmediateIntervals = 256;
// That many entries are read where they are planned with.
constexpr std::size_t kFewEntries = 8;

// --- Bytes of intervals ------------------------------------------------------------------------

// Sort keys tell whether strings are equal by a language's rules, but not how they are ordered by
// bytes: a range of strings becomes the range of all strings.
ValueInterval collated(const ValueInterval& interval) {
  if (interval.is_point()) return interval;
  ValueInterval wide = interval;
  if (wide.low.value.is_string()) wide.low = ValueCut::before(JsonValue::string(""));
  if (wide.high && wide.high->value.is_string() &&
      (wide.high->behind || !wide.high->value.as_text().empty())) {
    wide.high = ValueCut::before(JsonValue::array());
  }
  return wide;
}

std::string bytes_of(const Index& index, std::size_t field, const std::string& front,
                     const ValueCut& cut, bool behind) {
  std::string bytes = front;
  if (index.collation() != nullptr) {
    index.append_value(field, cut.value, &bytes);
  } else {  // the start of a pattern may look like a time
    append_order_key(cut.value, index.descending(field), &bytes, TimeOrder::kText);
  }
  return behind ? end_of_prefix(bytes) : bytes;
}

IndexBounds bounds_of(const Index& index, std::size_t field, const std::string& front,
                      const ValueInterval& exact) {
  std::optional<ValueInterval> wider;
  const ValueInterval& interval =
      index.collation() != nullptr ? wider.emplace(collated(exact)) : exact;
  IndexBounds bounds{front, end_of_prefix(front)};
  const bool descending = index.descending(field);
  std::string low = bytes_of(index, field, front, interval.low, interval.low.behind != descending);
  (descending ? bounds.to : bounds.from) = std::move(low);
  if (interval.high) {
    std::string high =
        bytes_of(index, field, front, *interval.high, interval.high->behind != descending);
    (descending ? bounds.from : bounds.to) = std::move(high);
  }
  return bounds;
}

// Sorted, and those that overlap made one. Those that touch may have other values in their first
// fields.
std::vector<IndexBounds> settle(std::vector<IndexBounds> bounds) {
  if (bounds.size() == 1 && before_end(bounds.front().from, bounds.front().to)) return bounds;
  std::sort(bounds.begin(), bounds.end(),
            [](const IndexBounds& a, const IndexBounds& b) { return a.from < b.from; });
  std::vector<IndexBounds> settled;
  for (IndexBounds& next : bounds) {
    if (!next.to.empty() && next.to <= next.from) continue;
    if (settled.empty() || (!settled.back().to.empty() && settled.back().to <= next.from)) {
      settled.push_back(std::move(next));
    } else if (!settled.back().to.empty() && (next.to.empty() || settled.back().to < next.to)) {
      settled.back().to = std::move(next.to);
    }
  }
  return settled;
}

// Puts values of one field after the other behind the bounds' fronts, as long as each field before
// has points only.
class BoundsBuilder {
 public:
  explicit BoundsBuilder(IndexAccess* access) : access_(access), index_(*access->index) {}

  // Moves the sets that it uses to IndexAccess::bounded_values.
  void build(std::vector<ValueSet>& sets) {
    access_->bounded_values.reserve(sets.size());
    std::vector<std::string> fronts(1);
    bool ends_in_range = false;
    for (std::size_t field = 0; field < sets.size() && !ends_in_range; ++field) {
      const ValueSet& values = sets[field];
      if (values.is_all() || fronts.size() * values.intervals().size() > kMaximumIntervals) break;
      if (field > 0 && combine_to_too_much(field, values, fronts)) break;
      ends_in_range = !values.is_points();
      if (ends_in_range) {
        add_ranges(field, values, fronts);
      } else {
        extend(field, values, &fronts);
      }
      access_->bounded_values.push_back(std::move(sets[field]));
    }
    if (!ends_in_range) {
      for (const std::string& front : fronts) bounds_.push_back({front, end_of_prefix(front)});
      access_->in_key_order = fronts.size() == 1 && access_->fixed_fields == sets.size();
    }
    access_->bounds = settle(std::move(bounds_));
  }

 private:
  bool combine_to_too_much(std::size_t field, const ValueSet& values,
                           const std::vector<std::string>& fronts) const {
    if (fronts.size() * values.intervals().size() <= 1) return false;
    std::size_t bytes = 0;
    for (const std::string& front : fronts) bytes += front.size() * values.intervals().size();
    for (const ValueInterval& interval : values.intervals()) {
      const IndexBounds alone = bounds_of(index_, field, {}, interval);
      bytes += std::max(alone.from.size(), alone.to.size()) * fronts.size();
    }
    return bytes > kCombinedBytes;
  }

  void add_ranges(std::size_t field, const ValueSet& values,
                  const std::vector<std::string>& fronts) {
    for (const std::string& front : fronts) {
      for (const ValueInterval& interval : values.intervals()) {
        bounds_.push_back(bounds_of(index_, field, front, interval));
      }
    }
  }

  void extend(std::size_t field, const ValueSet& values, std::vector<std::string>* fronts) {
    const bool is_fixed = values.intervals().size() == 1 && access_->fixed_fields == field;
    if (is_fixed) {
      ++access_->fixed_fields;
      fronts->front() = bytes_of(index_, field, fronts->front(), values.intervals()[0].low, false);
      return;
    }
    std::vector<std::string> longer;
    for (const std::string& front : *fronts) {
      for (const ValueInterval& interval : values.intervals()) {
        longer.push_back(bytes_of(index_, field, front, interval.low, false));
      }
    }
    std::sort(longer.begin(), longer.end());
    longer.erase(std::unique(longer.begin(), longer.end()), longer.end());
    *fronts = std::move(longer);
  }

  IndexAccess* const access_;
  const Index& index_;
  std::vector<IndexBounds> bounds_;
};

Result<double> estimate(IndexReader& reader, const std::vector<IndexBounds>& bounds) {
  double entries = 0;
  const std::size_t asked = std::min(bounds.size(), kEstimatedIntervals);
  for (std::size_t number = 0; number < asked; ++number) {
    if (number > 0) ASHLAR_TRY(immediate::check_time());
    // Spread over all of them.
    ASHLAR_TRY_ASSIGN(const uint64_t found,
                      reader.estimate(bounds[number * bounds.size() / asked]));
    entries += static_cast<double>(found);
  }
  if (asked == 0) return 0.0;
  return entries * static_cast<double>(bounds.size()) / static_cast<double>(asked);
}

// If the last of `sets` is one of several values that every match has, replaces it by the one with
// the fewest entries. A resumed scan keeps its value, although another may be rarer by now.
Status choose_rarest(const IndexAccess& access, const FilterNode& filter, std::string_view resumed,
                     IndexReader& reader, std::vector<ValueSet>* sets) {
  if (sets->back().intervals().size() != 1 || !std::ranges::all_of(*sets, &ValueSet::is_points)) {
    return {};
  }
  const auto points = required_points(filter, access.index->path(sets->size() - 1), access.times);
  if (points.size() < 2) return {};
  double fewest = std::numeric_limits<double>::infinity();
  for (const ValueSet& point : points) {
    ASHLAR_TRY(immediate::check_time());
    std::vector<ValueSet> tried = *sets;
    tried.back() = point;
    IndexAccess trial;
    trial.index = access.index;
    BoundsBuilder(&trial).build(tried);
    if (!resumed.empty()) {
      if (is_within(trial.bounds, resumed)) sets->back() = point;
      continue;
    }
    ASHLAR_TRY_ASSIGN(const double entries, estimate(reader, trial.bounds));
    if (entries < fewest) sets->back() = point;
    fewest = std::min(fewest, entries);
  }
  return {};
}

// Where there are few entries, reading them takes no longer than estimating how many there are.
Status look_for_few(IndexReader& reader, IndexAccess* access) {
  std::vector<IndexAccess::KnownEntry> known;
  const auto cursor = reader.entries(access->bounds.front(), false, kFewEntries + 1);
  for (; cursor->valid(); cursor->next()) {
    if (known.size() == kFewEntries) return {};
    known.push_back({std::string(cursor->entry().values), std::string(cursor->entry().key)});
  }
  ASHLAR_TRY(cursor->status());
  access->entries = static_cast<double>(known.size());
  access->known_entries = std::move(known);
  return {};
}

// How many fields at the front may be left out of an order. Those with several values may if the
// bounds can be read side by side, each of which has one of them. A document must come once then.
std::size_t fields_before_order(const IndexAccess& access) {
  const auto& many = access.many_values;
  if (access.bounds.size() > kMergedIntervals ||
      std::find(many.begin(), many.end(), true) != many.end()) {
    return access.fixed_fields;
  }
  const auto& sets = access.bounded_values;
  const auto range = std::find_if(sets.begin(), sets.end(),
                                  [](const ValueSet& values) { return !values.is_points(); });
  return static_cast<std::size_t>(range - sets.begin());
}

bool has_only_equalities(const FilterNode& filter) {
  using enum FilterOperator;
  if (filter.op != kAnd && filter.op != kAnyElement)
    return filter.op == kEqual || filter.op == kAll || filter.op == kContains ||
           filter.op == kEqualIgnoringCase;
  return std::ranges::all_of(
      filter.children, [](const FilterNodePtr& child) { return has_only_equalities(*child); });
}

// Whether the filter fixes the field whatever its values are, unlike a list or a range that happens
// to have one value.
bool always_fixes(const FilterNode& filter, const SingularPath& path) {
  if (filter.op != FilterOperator::kAnd)
    return has_only_equalities(filter) && !field_bounds(filter, path, false).is_all();
  return std::ranges::any_of(
      filter.children, [&](const FilterNodePtr& child) { return always_fixes(*child, path); });
}

// --- Covered queries ---------------------------------------------------------------------------

bool is_prefix(const SingularPath& a, const SingularPath& b) {
  return a.steps().size() <= b.steps().size() &&
         std::equal(
             a.steps().begin(), a.steps().end(), b.steps().begin(),
             [](const PathStep& one, const PathStep& other) { return one.name == other.name; });
}

// A position counts as a name: an object with that member gives the same value.
bool has_names_only(const SingularPath& path) {
  return !path.steps().empty() &&
         std::none_of(path.steps().begin(), path.steps().end(),
                      [](const PathStep& step) { return step.is_from_end(); });
}

bool is_field(const Index& index, const SingularPath& path) {
  for (std::size_t field = 0; field < index.field_count(); ++field) {
    if (same_path(index.path(field), path)) return true;
  }
  return false;
}

// Whether a condition may say something about the values at the path: it starts where the path
// does.
bool may_bound(const FilterNode& filter, const SingularPath& path) {
  switch (filter.op) {
    case FilterOperator::kTrue:
    case FilterOperator::kKey:
      return false;
    case FilterOperator::kAnd:
    case FilterOperator::kOr:
    case FilterOperator::kNot:
      return std::any_of(filter.children.begin(), filter.children.end(),
                         [&](const FilterNodePtr& child) { return may_bound(*child, path); });
    default:
      return path.steps().empty() || filter.path.steps().empty() ||
             path.steps().front().name == filter.path.steps().front().name;
  }
}

bool is_exact_operand(const JsonValue& value) {
  return value.is_number() || value.is_string() || value.kind() == JsonValue::Kind::kBool;
}

// The one value that the condition asks for at the path; null if it is another condition.
const JsonValue* required_value(const FilterNode& filter, const SingularPath& path) {
  const bool is_list = filter.op == FilterOperator::kAll || filter.op == FilterOperator::kIn;
  if (is_list ? filter.sorted.size() != 1 : filter.op != FilterOperator::kEqual) return nullptr;
  const JsonValue& value = is_list ? filter.sorted.front() : filter.operand;
  return same_path(filter.path, path) && is_exact_operand(value) ? &value : nullptr;
}

// An array that a position selects has entries for its elements, which no comparison looks at.
bool selects_position(const SingularPath& path) {
  return std::ranges::any_of(path.steps(), &PathStep::is_index);
}

// Whether field_bounds() has exactly the values that a filter lets through at the path, and the
// filter asks about nothing else. May say no where it is so.
bool is_exact(const FilterNode& filter, const SingularPath& path) {
  const auto is_exact_child = [&](const FilterNodePtr& child) { return is_exact(*child, path); };
  switch (filter.op) {
    case FilterOperator::kAnd:
      return filter.children.size() <= kConsideredConditions &&
             std::all_of(filter.children.begin(), filter.children.end(), is_exact_child);
    case FilterOperator::kOr:
      return std::all_of(filter.children.begin(), filter.children.end(), is_exact_child);
    case FilterOperator::kEqual:
    case FilterOperator::kLess:
    case FilterOperator::kLessEqual:
    case FilterOperator::kGreater:
    case FilterOperator::kGreaterEqual:
      return is_exact_operand(filter.operand) && same_path(filter.path, path);
    case FilterOperator::kIn:
      return same_path(filter.path, path) &&
             std::all_of(filter.sorted.begin(), filter.sorted.end(), is_exact_operand);
    default:
      return required_value(filter, path) != nullptr;
  }
}

// Whether the bounds say all that the filter does. May say no where it is so.
bool says_all(const IndexAccess& access, const FilterNode& filter) {
  const Index& index = *access.index;
  if (filter.op == FilterOperator::kTrue || same_filter(filter, index.filter().root())) return true;
  if (index.collation() != nullptr) return false;
  for (std::size_t field = 0; field < access.bounded_values.size(); ++field) {
    const SingularPath& path = index.path(field);
    if (!access.many_values[field] && is_exact(filter, path) &&
        !has_wider_bounds(filter, access.times))
      return true;
    const JsonValue* const value = required_value(filter, path);
    if (value != nullptr && field < access.fixed_fields && !selects_position(path) &&
        access.bounded_values[field].contains(with_standard_times(*value)))
      return true;
  }
  return filter.op == FilterOperator::kAnd && filter.children.size() <= kConsideredConditions &&
         std::all_of(filter.children.begin(), filter.children.end(),
                     [&](const FilterNodePtr& child) { return says_all(access, *child); });
}

// An entry does not tell a missing value from null, nor an object from the only one in an array.
bool is_answered(const Index& index, const FilterNode& filter) {
  switch (filter.op) {
    case FilterOperator::kTrue:
    case FilterOperator::kKey:
      return true;
    case FilterOperator::kAnd:
    case FilterOperator::kOr:
    case FilterOperator::kNot:
      return std::all_of(filter.children.begin(), filter.children.end(),
                         [&](const FilterNodePtr& child) { return is_answered(index, *child); });
    case FilterOperator::kExists:
    case FilterOperator::kSize:
    case FilterOperator::kAnyElement:
      return false;
    case FilterOperator::kType:
      return filter.type != ValueType::kNull && !is_number_format(filter.type) &&
             is_field(index, filter.path);
    default:
      // Nor does it tell a missing value from none at all.
      if (accepts_missing(filter) && may_have_no_value(filter.path.steps())) return false;
      return is_field(index, filter.path);
  }
}

// Whether the index has every field that the query reads.
bool has_all_fields(const Index& index, const QuerySpec& spec) {
  const auto is_there = [&](const SingularPath& path) { return is_field(index, path); };
  const bool reads_fields = spec.reads_paths_only
                                ? std::ranges::all_of(spec.read_paths, is_there)
                                : spec.projection.kind == Projection::Kind::kNothing;
  return reads_fields && is_answered(index, spec.filter.root()) &&
         std::ranges::all_of(spec.sort, is_there, &SortPath::path);
}

// Whether a document can be put together from the values of an entry.
bool has_separate_fields(const Index& index) {
  for (std::size_t one = 0; one < index.field_count(); ++one) {
    if (!has_names_only(index.path(one))) return false;
    for (std::size_t other = 0; other < index.field_count(); ++other) {
      if (one != other && is_prefix(index.path(one), index.path(other))) return false;
    }
  }
  return index.collation() == nullptr;
}

void add_field_tests(const std::vector<ValueSet>& sets, IndexAccess* access) {
  for (std::size_t field = access->bounded_values.size(); field < sets.size(); ++field) {
    const std::vector<ValueInterval>& intervals = sets[field].intervals();
    if (access->many_values[field] || sets[field].is_all() || intervals.size() > kMaximumIntervals)
      continue;
    std::vector<IndexBounds> bounds;
    for (const ValueInterval& interval : intervals)
      bounds.push_back(bounds_of(*access->index, field, {}, interval));
    access->field_tests.push_back({field, settle(std::move(bounds))});
  }
}

// The conditions that an entry answers, other than those which bounds and field tests decide.
FilterNodePtr make_entry_filter(const IndexAccess& access, const FilterNode& filter) {
  const Index& index = *access.index;
  if (std::ranges::any_of(access.many_values, std::identity()) || !has_separate_fields(index))
    return nullptr;
  std::vector<FilterNodePtr> conditions;
  const auto add = [&](const FilterNode& condition) {
    const bool is_wider = has_wider_bounds(condition, access.times);
    if (is_wider && access.times == StoredTimes::kRestated) return;  // it needs the stored text
    for (std::size_t field = 0; field < index.field_count() && !is_wider; ++field) {
      if (is_exact(condition, index.path(field))) return;
    }
    if (is_answered(index, condition))
      conditions.push_back(std::make_shared<const FilterNode>(condition));
  };
  if (filter.op != FilterOperator::kAnd) {
    add(filter);
  } else {
    for (const FilterNodePtr& child : filter.children) add(*child);
  }
  return conditions.empty() ? nullptr : make_and(std::move(conditions));
}

// Such an entry's key is its values, so one get finds it. A transaction scans instead, which also
// leaves out the entries of other slots.
Status look_up_unique(ReadMoment& moment, IndexAccess* access) {
  access->entries = 1;
  if (moment.notes_reads()) return {};
  const std::string key = access->index->entries_begin() + access->bounds.front().from;
  std::string value;
  const Status found = moment.get(key, &value);
  std::vector<IndexAccess::KnownEntry>& known = access->known_entries.emplace();
  if (found.is(StatusCode::kNotFound)) return {};
  ASHLAR_TRY(found);
  ASHLAR_TRY_ASSIGN(const IndexEntry entry, split_entry(key, value));
  known.push_back({std::string(entry.values), std::string(entry.key)});
  return {};
}

// An array's entry may be that of a whole value or of an element.
Result<bool> has_nested_arrays(const IndexAccess& access, const IndexBounds& arrays,
                               ReadMoment& moment) {
  const Index& index = *access.index;
  const std::size_t front = access.bounds.front().from.size();
  const auto cursor = IndexReader(access.index, moment).entries(arrays);
  for (uint64_t step = 0; cursor->valid(); cursor->next(), ++step) {
    ASHLAR_TRY(immediate::check_step(step));
    std::string_view values = cursor->entry().values.substr(front);
    if (values.find(values.front(), 1) == std::string_view::npos) continue;  // the byte of the type
    ASHLAR_TRY_ASSIGN(const JsonValue array,
                      take_order_key(&values, index.descending(access.fixed_fields)));
    if (std::ranges::any_of(array.as_array(), &JsonValue::is_array)) return true;
  }
  ASHLAR_TRY(cursor->status());
  return false;
}

// --- Times and strings -------------------------------------------------------------------------

// Reads the trait only if the query depends on it.
Result<StoredTimes> stored_times(IndexReader& reader, const QuerySpec& spec) {
  if (reader.index().times() == TimeOrder::kText) return StoredTimes::kAsWritten;
  if (spec.times == TimeOrder::kInstant &&
      !has_wider_bounds(spec.filter.root(), StoredTimes::kRestated))
    return StoredTimes::kRestated;
  ASHLAR_TRY_ASSIGN(const bool has_others, reader.has_trait(IndexTrait::kNonstandardTimes, 0));
  return has_others ? StoredTimes::kRestated : StoredTimes::kStandard;
}

// Whether the entries have lost a form of a time by which the query sorts or groups.
bool lacks_text_order(const IndexAccess& access, const QuerySpec& spec) {
  return access.times == StoredTimes::kRestated && spec.times == TimeOrder::kText;
}

// Entries with times as they are written are in the order of instants as long as they have none.
// That takes one look for the field after the fixed ones, and is not known of later fields.
Result<std::size_t> count_ordered_fields(const IndexAccess& access, const QuerySpec& spec,
                                         IndexReader& reader) {
  if (lacks_text_order(access, spec)) return std::size_t{0};
  const std::size_t field = access.fixed_fields;
  if (access.times != StoredTimes::kAsWritten || spec.times == TimeOrder::kText ||
      field == access.index->field_count() || access.bounds.empty() ||
      (spec.sort.empty() && !spec.distinct && !spec.counts_values))
    return SIZE_MAX;
  ASHLAR_TRY_ASSIGN(const auto front, access.index->front_of(access.bounds.front().from, field));
  const std::pair<JsonValue, JsonValue> with_times[] = {
      {JsonValue::string("0"), JsonValue::string("99999999")},
      {JsonValue::object(), JsonValue::object({{"\xff", JsonValue()}})}};
  for (const auto& [low, high] : with_times) {
    IndexBounds bounds{std::string(front), std::string(front)};
    access.index->append_value(field, low, &bounds.from);
    access.index->append_value(field, high, &bounds.to);
    if (access.index->descending(field)) std::swap(bounds.from, bounds.to);
    const auto cursor = reader.entries(bounds, false, 1);
    ASHLAR_TRY(cursor->status());
    if (cursor->valid()) return field;
  }
  return field + 1;
}

// The filter without searches for strings that the index's documents do not have. Null if it stays
// as it is.
Result<FilterNodePtr> simplify_searches(const FilterNode& filter, IndexReader& reader,
                                        IndexAccess* access) {
  FilterNodePtr simpler;
  if (!has_operator(filter, FilterOperator::kContains)) return simpler;
  const Index& index = reader.index();
  for (std::size_t field = 0; field < index.field_count(); ++field) {
    FilterNodePtr without = without_string_searches(simpler ? *simpler : filter, index.path(field));
    if (without == nullptr) continue;
    ASHLAR_TRY_ASSIGN(const bool has_strings, index.times() == TimeOrder::kText
                                                  ? true
                                                  : reader.has_trait(IndexTrait::kStrings, field));
    access->is_widened = access->is_widened || has_strings;
    if (!has_strings) simpler = std::move(without);
  }
  return simpler;
}

}  // namespace

bool is_usable(const Index& index, const std::string& prefix, const FilterNode& filter) {
  if (!prefix.starts_with(index.options().prefix)) return false;
  const Filter& condition = index.filter();
  if (!condition.matches_everything() && !implies(filter, condition.root())) return false;
  if (!index.options().sparse) return true;
  for (std::size_t field = 0; field < index.field_count(); ++field) {
    if (requires_value(filter, index.path(field))) return true;
  }
  return false;
}

bool may_help(const Index& index, const QuerySpec& spec) {
  if (index.options().sparse || !index.filter().matches_everything()) return true;
  if (may_bound(spec.filter.root(), index.path(0))) return true;
  if (!spec.sort.empty() && same_path(spec.sort.front().path, index.path(0))) return true;
  return has_all_fields(index, spec);
}

Result<bool> rules_out(const std::shared_ptr<const Index>& index, const std::string& prefix,
                       const FilterNode& filter, ReadMoment& moment) {
  if (filter.op != FilterOperator::kAnd) return false;
  for (std::size_t field = 0; field < index->field_count(); ++field) {
    if (!field_bounds(filter, index->path(field), true).is_empty()) continue;
    if (!is_usable(*index, prefix, filter)) return false;
    ASHLAR_TRY_ASSIGN(const bool many,
                      IndexReader(index, moment).has_trait(IndexTrait::kManyValues, field));
    if (!many) return true;
  }
  return false;
}

Result<std::shared_ptr<IndexAccess>> make_index_access(std::shared_ptr<const Index> index,
                                                       const FilterNode& written,
                                                       const QuerySpec& spec, ReadMoment& moment,
                                                       std::string_view resumed) {
  auto made = std::allocate_shared<IndexAccess>(RecyclingAllocator<IndexAccess>());
  IndexAccess& access = *made;
  access.index = std::move(index);
  IndexReader reader(access.index, moment);
  ASHLAR_TRY_ASSIGN(const FilterNodePtr simpler, simplify_searches(written, reader, &access));
  const FilterNode& filter = simpler != nullptr ? *simpler : written;
  ASHLAR_TRY_ASSIGN(access.times, stored_times(reader, spec));
  access.is_widened = access.is_widened || has_wider_bounds(filter, access.times);
  std::vector<ValueSet> sets;
  sets.reserve(access.index->field_count());
  std::size_t intervals = 1;
  for (std::size_t field = 0; field < access.index->field_count(); ++field) {
    ASHLAR_TRY_ASSIGN(const bool many, reader.has_trait(IndexTrait::kManyValues, field));
    access.many_values.push_back(many);
    ValueSet values = field_bounds(filter, access.index->path(field), !many, access.times);
    if (const Collation* rules = access.index->collation();
        rules != nullptr && rules->ignores_case()) {
      ValueSet caseless = caseless_bounds(filter, access.index->path(field));
      if (!caseless.is_all()) values = std::move(caseless);
    }
    if (!values.is_all() && values.overlaps_arrays()) {
      ASHLAR_TRY_ASSIGN(const bool long_arrays, reader.has_trait(IndexTrait::kLongArrays, field));
      if (long_arrays) values = ValueSet::all();
    }
    intervals = std::min(intervals * values.intervals().size(), kMaximumIntervals);
    if (intervals > kMaximumImmediateIntervals) ASHLAR_TRY(immediate::check_wait());
    sets.push_back(std::move(values));
    if (many) ASHLAR_TRY(choose_rarest(access, filter, resumed, reader, &sets));
  }
  BoundsBuilder(&access).build(sets);
  access.exact = says_all(access, filter);
  ASHLAR_TRY_ASSIGN(access.ordered_fields, count_ordered_fields(access, spec, reader));
  if (!access.exact) {
    add_field_tests(sets, &access);
    access.entry_filter = make_entry_filter(access, filter);
  }
  return made;
}

Status estimate_access(IndexAccess* access, ReadMoment& moment) {
  IndexReader reader(access->index, moment);
  const auto is_exclusive = [](const ValueSet& values) {
    return is_exact_operand(values.intervals().front().low.value);
  };
  const bool is_unique = access->index->options().unique && access->in_key_order &&
                         std::ranges::all_of(access->bounded_values, is_exclusive);
  const bool may_be_few = access->bounds.size() == 1 && access->fixed_fields > 0 &&
                          access->fixed_fields == access->bounded_values.size();
  if (is_unique) {
    ASHLAR_TRY(look_up_unique(moment, access));
  } else if (may_be_few && !moment.notes_reads()) {
    ASHLAR_TRY(look_for_few(reader, access));
  }
  if (is_unique || access->known_entries) {
    access->field_tests.clear();
    access->entry_filter = nullptr;
    return {};
  }
  ASHLAR_TRY_ASSIGN(access->entries, estimate(reader, access->bounds));
  return {};
}

bool append_fixed_values(const Index& index, const FilterNode& filter, std::string* key) {
  const bool is_list = filter.op == FilterOperator::kAnd;
  const std::size_t count = is_list ? filter.children.size() : 1;
  if (count != index.field_count()) return false;
  key->append(index.entries_begin());
  if (index.collation() != nullptr) {
    // Another collation may also ignore accents.
    if (filter.op != FilterOperator::kEqualIgnoringCase || index.options().collation != "nocase" ||
        !same_path(filter.path, index.path(0)) || selects_position(filter.path) ||
        may_be_time(filter.operand.as_text()))
      return false;
    index.append_value(0, filter.operand, key);
    return true;
  }
  uint32_t used = 0;  // a bit for each condition
  for (std::size_t field = 0; field < count; ++field) {
    const JsonValue* value = nullptr;
    for (std::size_t at = 0; at < count && value == nullptr; ++at) {
      const FilterNode& condition = is_list ? *filter.children[at] : filter;
      if (condition.times == TimeOrder::kText) value = required_value(condition, index.path(field));
      if (value != nullptr) used |= 1U << at;
    }
    if (value == nullptr || selects_position(index.path(field))) return false;
    append_order_key(*value, index.descending(field), key, TimeOrder::kText);
  }
  return std::cmp_equal(std::popcount(used), count);
}

Result<std::optional<uint64_t>> count_entries(const IndexAccess& access, ReadMoment& moment,
                                              uint64_t most) {
  IndexReader reader(access.index, moment);
  uint64_t entries = 0;
  for (const IndexBounds& bounds : access.bounds) {
    const auto cursor = reader.entries(bounds, false, most + 1 - entries);
    for (; cursor->valid(); cursor->next()) ASHLAR_TRY(immediate::check_step(entries++));
    ASHLAR_TRY(immediate::check_time());
    ASHLAR_TRY(cursor->status());
    if (entries > most) return std::optional<uint64_t>();
  }
  return std::optional(entries);
}

IndexOrder order_of(const IndexAccess& access, const QuerySpec& spec) {
  const Index& index = *access.index;
  IndexOrder order{.first_field = access.fixed_fields, .end_field = access.fixed_fields};
  if (spec.sort.empty() && spec.after) {
    // The token's query may have had more values in a field, and then it was part of the order.
    order.first_field = 0;
    while (order.first_field < access.fixed_fields &&
           always_fixes(spec.filter.root(), index.path(order.first_field)))
      ++order.first_field;
  }
  bool has_direction = false;
  std::size_t field = 0;
  for (const SortPath& wanted : spec.sort) {
    if (wanted.is_key) break;
    const std::size_t passed = has_direction ? access.fixed_fields : fields_before_order(access);
    while (field < passed && !same_path(index.path(field), wanted.path)) ++field;
    if (field == index.field_count() || !same_path(index.path(field), wanted.path) ||
        access.many_values[field] || field >= access.ordered_fields ||
        index.options().collation != spec.locale)
      break;
    if (order.sort_fields == 0) order.first_field = field;
    if (field >= access.fixed_fields) {
      const bool opposite = index.descending(field) != wanted.descending;
      if (has_direction && order.reverse != opposite) break;
      if (field > access.fixed_fields && !has_direction)
        order.first_field = order.merged_fields = field;
      has_direction = true;
      order.reverse = opposite;
      order.end_field = field + 1;
    }
    ++order.sort_fields;
    ++field;
  }
  return order;
}

uint64_t order_number(const IndexAccess& access, const QuerySpec& spec) {
  const bool has_instants =
      access.times == StoredTimes::kRestated ||
      (access.times == StoredTimes::kStandard && spec.times == TimeOrder::kInstant);
  return access.index->order_number() ^ (has_instants ? ResumePoint::kInstants : 0) ^
         (access.is_widened && access.may_repeat() ? ResumePoint::kWidened : 0);
}

Result<std::optional<std::vector<IndexBounds>>> bounds_to_count(const IndexAccess& access,
                                                                const QuerySpec& spec,
                                                                ReadMoment& moment) {
  const Index& index = *access.index;
  const std::size_t field = access.fixed_fields;
  std::optional<std::vector<IndexBounds>> none;
  if (!spec.counts_values || spec.limit != UINT64_MAX || spec.skip != 0 || !access.exact ||
      access.known_entries || access.bounded_values.size() != field ||
      field >= access.ordered_fields || field == index.field_count() ||
      !same_path(index.path(field), spec.read_paths.front()) ||
      selects_position(index.path(field)) || !has_separate_fields(index) ||
      std::find(access.many_values.begin() + static_cast<std::ptrdiff_t>(field) + 1,
                access.many_values.end(), true) != access.many_values.end())
    return none;
  const IndexBounds& all = access.bounds.front();
  const ValueSet any_array = ValueSet::within_class(JsonValue::array(), {}, {});
  IndexBounds arrays = bounds_of(index, field, all.from, any_array.intervals().front());
  if (access.many_values[field]) {
    ASHLAR_TRY_ASSIGN(const bool are_long,
                      IndexReader(access.index, moment).has_trait(IndexTrait::kLongArrays, field));
    ASHLAR_TRY_ASSIGN(const bool are_nested,
                      are_long ? true : has_nested_arrays(access, arrays, moment));
    if (are_nested) return none;
  }
  return std::optional(std::vector<IndexBounds>{{all.from, arrays.from}, {arrays.to, all.to}});
}

bool covers(const IndexAccess& access, const QuerySpec& spec) {
  const bool needs_text = access.times == StoredTimes::kRestated &&
                          has_wider_bounds(spec.filter.root(), StoredTimes::kRestated);
  if (needs_text || lacks_text_order(access, spec)) return false;
  return std::ranges::none_of(access.many_values, std::identity()) &&
         has_separate_fields(*access.index) && has_all_fields(*access.index, spec);
}

bool may_skip_values(const IndexAccess& access, const QuerySpec& spec) {
  if (access.known_entries || access.ordered_fields == 0) return false;
  const Index& index = *access.index;
  // What the filter says of other fields may hold for a later entry with the same value.
  const bool says_values =
      spec.filter.matches_everything() || (access.exact && access.bounded_values.size() == 1);
  return spec.distinct && says_values && !index.descending(0) && spec.limit == UINT64_MAX &&
         spec.skip == 0 && spec.prefix == index.options().prefix &&
         std::all_of(spec.read_paths.begin(), spec.read_paths.end(),
                     [&](const SingularPath& path) { return same_path(path, index.path(0)); });
}

}  // namespace ashlar
