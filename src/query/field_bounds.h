// What a filter says about the values of one field: bounds for an index.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "document/json_path.h"
#include "filter/filter.h"
#include "query/value_set.h"

namespace ashlar {

// Of the parts of one conjunction; bounds take no notice of those behind them.
inline constexpr std::size_t kConsideredConditions = 200;

// The form that times have among the values to which bounds are applied.
enum class StoredTimes : unsigned char {
  kStandard,  // the documents have the standard form only
  kRestated,  // the standard form, whichever form the documents have
  kAsWritten,
};

// Whether a condition in the filter does not find its matches side by side among such values: it
// compares instants and they are kAsWritten, or it looks at the text and they are kRestated. Its
// bounds are then wider by a day or two at each end.
bool has_wider_bounds(const FilterNode& filter, StoredTimes stored);

// Every document that matches the filter has a value at `field`, among those that comparisons look
// at (a missing one, or none at all, counting as null), that is in this set.
//
// `single_valued`: no document has more than one such value; then all conditions on the field hold
// for one and the same value, else only one of them can be used.
ValueSet field_bounds(const FilterNode& filter, const SingularPath& field, bool single_valued,
                      StoredTimes stored = StoredTimes::kRestated);

// The same for the document's key.
ValueSet key_bounds(const FilterNode& filter);
// The same for an index that ignores case, from the filter's $ieq alone.
ValueSet caseless_bounds(const FilterNode& filter, const SingularPath& field);

// Single values, other than arrays, each of which every matching document has at `field`: those of
// $all, and of equalities joined by `and`. Each of them can serve as the bounds.
std::vector<ValueSet> required_points(const FilterNode& filter, const SingularPath& field,
                                      StoredTimes stored);

// The filter for documents that have strings at `field` only as elements of arrays: `contains` then
// only looks for equal values there. Null if that changes nothing.
FilterNodePtr without_string_searches(const FilterNode& filter, const SingularPath& field);

// Whether no document at all matches. May say no where it is so.
bool matches_nothing(const FilterNode& filter);

// Whether every document that matches `filter` matches `condition`. May say no where it is so.
bool implies(const FilterNode& filter, const FilterNode& condition);

// Whether every document that matches `filter` has a value at the path.
bool requires_value(const FilterNode& filter, const SingularPath& path);

}  // namespace ashlar
