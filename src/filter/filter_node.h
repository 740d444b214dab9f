// A filter as a tree: what both spellings are read into, and what the planner looks at.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "document/json_path.h"
#include "document/json_value.h"
#include "document/time_order.h"
#include "filter/pattern.h"

namespace ashlar {

enum class FilterOperator : unsigned char {
  // Of other filters.
  kTrue,  // every document
  kAnd,
  kOr,
  kNot,
  // Of the values at a path.
  kEqual,
  kLess,
  kLessEqual,
  kGreater,
  kGreaterEqual,
  kIn,      // equal to one of a list
  kAll,     // for each of a list: equal to it
  kExists,  // there is a value
  kType,
  kMatches,     // a string in which the pattern is found
  kSize,        // an array of so many elements
  kModulo,      // a number that leaves a remainder; the operand is [divisor, remainder]
  kAnyElement,  // an array one element of which matches another filter as a whole
  kEqualIgnoringCase,
  kContains,  // as kAll, but a string at the path may also have a string of the list as a part
  // Of the document's key: its child is one comparison, in which $ is the key.
  kKey,
};

// What kType asks for. kInteger: a number without a fraction that fits 64 bits, however spelled.
// kInt, kLong, kDouble and kDecimal are MongoDB's types, as it assigns them to JSON numbers.
enum class ValueType : unsigned char {
  kNull,
  kBool,
  kNumber,
  kInteger,
  kString,
  kArray,
  kInt,      // written as an integer that fits 32 bits
  kLong,     // written as an integer that needs 64 bits
  kDouble,   // any other number
  kDecimal,  // no JSON value
  kObject,
};

// Whether the type depends on how a number is written, which index keys do not record.
inline bool is_number_format(ValueType type) {
  return type >= ValueType::kInt && type <= ValueType::kDecimal;
}

// "null", "bool", "number", "integer", "string", "array", "int", "long", "double", "decimal",
// "object".
std::string_view to_string(ValueType type);
std::optional<ValueType> value_type_named(std::string_view name);
bool has_type(const JsonValue& value, ValueType type);

struct FilterNode;
using FilterNodePtr = std::shared_ptr<const FilterNode>;

// Made by the functions below, which keep one form for each meaning:
//
// [FIL-1] kAnd and kOr have two children or more, none of which has the parent's operator; kTrue
//         stands below kNot and kAnyElement only; kNot never stands below kNot.
//
// Ownership: shared; a node never changes.
// Threads:   any.
struct FilterNode {
  FilterOperator op = FilterOperator::kTrue;
  SingularPath path;
  JsonValue operand;        // of comparisons and kSize; the list of kIn, kAll and kContains
  JsonValue::Array sorted;  // that list in the order of compare_json(), none twice
  ValueType type = ValueType::kNull;
  // kInstant if the operand has a time. Any other operand is compared with the stored text.
  TimeOrder times = TimeOrder::kText;
  bool is_null_test = false;  // of kEqual: it was written `is null`
  std::string sort_key;       // of the operand of kEqualIgnoringCase
  std::shared_ptr<const Pattern> pattern;
  std::vector<FilterNodePtr> children;
  // Of kAnyElement: the child tests fields and never the element itself, so only objects and
  // arrays can match.
  bool tests_fields_only = false;
};

FilterNodePtr make_true();
FilterNodePtr make_and(std::vector<FilterNodePtr> children);
// Of no children: matches nothing.
FilterNodePtr make_or(std::vector<FilterNodePtr> children);
FilterNodePtr make_not(FilterNodePtr child);
// kEqual, kLess, kLessEqual, kGreater, kGreaterEqual, kSize; kIn, kAll and kModulo with an array.
FilterNodePtr make_comparison(FilterOperator op, SingularPath path, JsonValue operand);
FilterNodePtr make_exists(SingularPath path);
// kContains, or kAll if the list has no string.
FilterNodePtr make_contains(SingularPath path, JsonValue list);
FilterNodePtr make_is_null(SingularPath path);
FilterNodePtr make_type(SingularPath path, ValueType type);
FilterNodePtr make_matches(SingularPath path, std::shared_ptr<const Pattern> pattern);
FilterNodePtr make_any_element(SingularPath path, FilterNodePtr child);
// These two fail with kInvalidArgument unless they compare with strings. `filter` tests $.
Result<FilterNodePtr> make_equal_ignoring_case(SingularPath path, JsonValue operand);
Result<FilterNodePtr> make_key_condition(const FilterNodePtr& filter);

// The filter with the meaning that its text had up to release 0.6.0, in two respects. Each returns
// `filter` itself if that makes no difference.
//
// `is null` needs a stored null, and `contains` does not search strings.
FilterNodePtr with_old_operators(const FilterNodePtr& filter);
// Times are compared as text.
FilterNodePtr with_times_as_text(const FilterNodePtr& filter);

bool has_operator(const FilterNode& filter, FilterOperator op);
// kInvalidArgument if the filter has $key, which `place` cannot use.
Status refuse_key_condition(const FilterNode& filter, std::string_view place);

// Whether the node is a comparison that a missing value satisfies, such as "= null".
bool accepts_missing(const FilterNode& node);

bool same_path(const SingularPath& a, const SingularPath& b);
// Whether the trees are the same. (Different trees may still mean the same.)
bool same_filter(const FilterNode& a, const FilterNode& b);

}  // namespace ashlar
