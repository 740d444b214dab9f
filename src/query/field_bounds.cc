#include "query/field_bounds.h"

#include <algorithm>
#include <numeric>
#include <span>
#include <utility>

#include "base/key_prefix.h"
#include "document/json_order.h"

namespace ashlar {
namespace {

// --- Conditions on one value -------------------------------------------------------------------

ValueSet values_of_type(ValueType type) {
  switch (type) {
    case ValueType::kNull:
      return ValueSet::point(JsonValue());
    case ValueType::kBool:
      return ValueSet::within_class(JsonValue::boolean(true), {}, {});
    case ValueType::kNumber:
    case ValueType::kInteger:
    case ValueType::kInt:
    case ValueType::kLong:
    case ValueType::kDouble:
    case ValueType::kDecimal:
      return ValueSet::within_class(JsonValue::integer(0), {}, {});
    case ValueType::kString:
      return ValueSet::within_class(JsonValue::string(""), {}, {});
    case ValueType::kArray:
      return ValueSet::within_class(JsonValue::array(), {}, {});
    case ValueType::kObject:
      return ValueSet::within_class(JsonValue::object(), {}, {});
  }
  return ValueSet::all();
}

ValueSet values_of_pattern(const Pattern& pattern) {
  const std::string prefix = pattern.literal_prefix();
  std::optional<ValueCut> low, high;
  if (!prefix.empty()) {
    low = ValueCut::before(JsonValue::string(prefix));
    high = ValueCut::before(JsonValue::string(end_of_prefix(prefix)));
  }
  return ValueSet::within_class(JsonValue::string(""), std::move(low), std::move(high));
}

// The values that fulfil a condition on its path; false if it is not of that kind. *exact: all of
// them do, and no value has to be looked at otherwise.
bool values_of_operand(const FilterNode& node, const JsonValue& operand, ValueSet* values,
                       bool* exact) {
  *exact = true;
  switch (node.op) {
    case FilterOperator::kEqual:
      *values = ValueSet::point(operand);
      return true;
    case FilterOperator::kLess:
      *values = ValueSet::within_class(operand, {}, ValueCut::before(operand));
      return true;
    case FilterOperator::kLessEqual:
      *values = ValueSet::within_class(operand, {}, ValueCut::after(operand));
      return true;
    case FilterOperator::kGreater:
      *values = ValueSet::within_class(operand, ValueCut::after(operand), {});
      return true;
    case FilterOperator::kGreaterEqual:
      *values = ValueSet::within_class(operand, ValueCut::before(operand), {});
      return true;
    case FilterOperator::kIn:
      *values = ValueSet::points(operand.as_array());
      return true;
    case FilterOperator::kType:
      *values = values_of_type(node.type);
      *exact = node.type != ValueType::kNull && node.type != ValueType::kInteger &&
               !is_number_format(node.type);
      return true;
    case FilterOperator::kModulo:
      *values = values_of_type(ValueType::kNumber);
      *exact = false;
      return true;
    case FilterOperator::kEqualIgnoringCase:
    case FilterOperator::kContains:
      *values = values_of_type(ValueType::kString);
      *exact = false;
      return true;
    case FilterOperator::kMatches:
      *values = values_of_pattern(*node.pattern);
      *exact = false;
      return true;
    default:
      return false;
  }
}

// The same among the stored values.
bool condition_values(const FilterNode& node, StoredTimes stored, ValueSet* values, bool* exact) {
  const bool is_known =
      node.times == TimeOrder::kInstant
          ? values_of_operand(node, with_standard_times(node.operand), values, exact)
          : values_of_operand(node, node.operand, values, exact);
  if (is_known && has_wider_bounds(node, stored)) {
    *values = values->with_all_forms_of_times();
    *exact = false;
  }
  return is_known;
}

// The stored values that equal an item of the node's list.
ValueSet values_of_item(const FilterNode& node, const JsonValue& item, StoredTimes stored) {
  if (node.times == TimeOrder::kText) return ValueSet::point(item);
  const ValueSet point = ValueSet::point(with_standard_times(item));
  return stored == StoredTimes::kAsWritten ? point.with_all_forms_of_times() : point;
}

// --- Several conditions ------------------------------------------------------------------------

// Of two sets one of which has to do: points before ranges, few before many.
bool is_narrower(const ValueSet& a, const ValueSet& b) {
  if (a.is_all() != b.is_all()) return b.is_all();
  if (a.is_points() != b.is_points()) return a.is_points();
  if (b.includes(a)) return !a.includes(b);
  if (a.is_points()) return a.intervals().size() < b.intervals().size();
  return false;
}

bool is_path(const SingularPath& path, std::span<const PathStep> steps) {
  return std::equal(path.steps().begin(), path.steps().end(), steps.begin(), steps.end(),
                    [](const PathStep& a, const PathStep& b) {
                      return a.is_index == b.is_index && a.index == b.index && a.name == b.name;
                    });
}

// Bounds for the values at `field`, which must outlive it, seen from where the filter's paths
// start.
class Bounds {
 public:
  // `of_element`: the paths start at an element of an array, and not at a document.
  Bounds(const std::vector<PathStep>& field, bool single_valued, bool of_element,
         StoredTimes stored)
      : field_(field), single_valued_(single_valued), of_element_(of_element), stored_(stored) {}

  ValueSet of(const FilterNode& node) const {
    switch (node.op) {
      case FilterOperator::kTrue:
        return ValueSet::all();
      case FilterOperator::kAnd:
        return of_all(node.children, [this](const FilterNode& child) { return of(child); });
      case FilterOperator::kOr: {
        std::vector<ValueSet> any;
        for (const FilterNodePtr& child : node.children) any.push_back(of(*child));
        return ValueSet::union_of(any);
      }
      case FilterOperator::kNot:
        return of_negation(*node.children.front());
      case FilterOperator::kAll:
        return of_list(node);
      case FilterOperator::kAnyElement:
        return bounds_of_elements(node);
      default: {
        ValueSet values;
        bool exact = false;
        if (!is_path(node.path, field_) || !condition_values(node, stored_, &values, &exact)) {
          return ValueSet::all();
        }
        return values;
      }
    }
  }

 private:
  ValueSet both(ValueSet a, ValueSet b) const {
    if (a.is_all() || b.is_all()) return std::move(b.is_all() ? a : b);
    if (single_valued_) return intersect(a, b);
    return std::move(is_narrower(b, a) ? b : a);
  }

  // Leaving conditions out makes the set larger, never wrong.
  template <typename Of>
  ValueSet of_all(const std::vector<FilterNodePtr>& children, Of of_child) const {
    ValueSet values = of_child(*children.front());
    const std::size_t count = std::min(children.size(), kConsideredConditions);
    for (std::size_t at = 1; at < count; ++at)
      values = both(std::move(values), of_child(*children[at]));
    return values;
  }

  ValueSet of_list(const FilterNode& node) const {
    if (!is_path(node.path, field_)) return ValueSet::all();
    const auto& list = node.operand.as_array();
    if (list.empty()) return {};
    ValueSet values = ValueSet::all();
    const std::size_t count = std::min(list.size(), kConsideredConditions);
    for (std::size_t at = 0; at < count; ++at)
      values = both(std::move(values), values_of_item(node, list[at], stored_));
    return values;
  }

  // A document for which a condition does not hold has no value that fulfils it: all it has lie
  // outside.
  ValueSet of_negation(const FilterNode& child) const {
    if (child.op == FilterOperator::kAnd) {
      std::vector<ValueSet> any;
      for (const FilterNodePtr& part : child.children) any.push_back(of_negation(*part));
      return ValueSet::union_of(any);
    }
    if (child.op == FilterOperator::kOr) {
      return of_all(child.children, [this](const FilterNode& part) { return of_negation(part); });
    }
    if (child.op == FilterOperator::kTrue) return {};
    if (child.op == FilterOperator::kNot) return of(*child.children.front());
    if (!is_path(child.path, field_)) return ValueSet::all();
    if (child.op == FilterOperator::kExists) return ValueSet::point(JsonValue());
    ValueSet values;
    bool exact = false;
    if (!condition_values(child, stored_, &values, &exact) || !exact) return ValueSet::all();
    if (!may_have_no_value(field_)) return values.complement();
    // A document without any value satisfies every negation, and is indexed under null.
    return ValueSet::union_of({values.complement(), ValueSet::point(JsonValue())});
  }

  // An element is one value, and its members are where the rest of the path leads. But an element
  // that is no object has no entry where its missing members would have null.
  ValueSet bounds_of_elements(const FilterNode& node) const {
    // Elements of an element have no entries of their own.
    if (of_element_ && node.path.steps().empty()) return ValueSet::all();
    std::vector<PathStep> rest;
    std::vector<PathStep> front = field_;
    const std::size_t length = node.path.steps().size();
    if (front.size() < length) return ValueSet::all();
    rest.assign(front.begin() + static_cast<std::ptrdiff_t>(length), front.end());
    front.resize(length);
    if (!is_path(node.path, front) || (!rest.empty() && rest.front().is_index)) {
      return ValueSet::all();
    }
    const bool is_element = rest.empty();
    // Comparisons do not look at the elements of an array that is selected by position.
    if (is_element && !front.empty() && front.back().is_position()) return ValueSet::all();
    ValueSet values = Bounds(rest, is_element, true, stored_).of(*node.children.front());
    if (!is_element && values.contains(JsonValue())) return ValueSet::all();
    return values;
  }

  const std::vector<PathStep>& field_;
  const bool single_valued_;
  const bool of_element_;
  const StoredTimes stored_;
};

// Combines the sets that `of_condition` gives for the conditions of `and` and `or`.
template <typename OfCondition, typename Both>
ValueSet combine(const FilterNode& filter, const OfCondition& of_condition, const Both& both) {
  if (filter.op != FilterOperator::kAnd && filter.op != FilterOperator::kOr)
    return of_condition(filter);
  std::vector<ValueSet> parts;
  for (const FilterNodePtr& child : filter.children)
    parts.push_back(combine(*child, of_condition, both));
  if (filter.op == FilterOperator::kOr) return ValueSet::union_of(parts);
  parts.resize(std::min(parts.size(), kConsideredConditions));
  return std::accumulate(parts.begin(), parts.end(), ValueSet::all(), both);
}

void collect_conjuncts(const FilterNode& filter, std::vector<const FilterNode*>* conjuncts) {
  if (filter.op != FilterOperator::kAnd) {
    conjuncts->push_back(&filter);
    return;
  }
  for (const FilterNodePtr& child : filter.children) conjuncts->push_back(child.get());
}

// Whether the node's list has all values of the set.
bool are_listed(const ValueSet& values, const FilterNode& node) {
  const auto is_less = [&](const JsonValue& a, const JsonValue& b) {
    return compare_json(a, b, node.times) < 0;
  };
  return std::ranges::all_of(values.intervals(), [&](const ValueInterval& interval) {
    return interval.is_point() &&
           std::ranges::binary_search(node.sorted, interval.low.value, is_less);
  });
}

// `field` is what is left of the path, from where the filter's paths start.
FilterNodePtr without_searches(const FilterNode& filter, std::span<const PathStep> field) {
  const std::vector<PathStep>& steps = filter.path.steps();
  const std::size_t length = std::min(steps.size(), field.size());
  if (!is_path(filter.path, field.first(length))) return nullptr;
  field = field.subspan(length);
  if (filter.op == FilterOperator::kContains && field.empty())
    return make_comparison(FilterOperator::kAll, filter.path, filter.operand);
  if (filter.op == FilterOperator::kAnyElement && (field.empty() || field.front().is_index))
    return nullptr;
  std::shared_ptr<FilterNode> copy;
  for (std::size_t at = 0; at < filter.children.size(); ++at) {
    FilterNodePtr child = without_searches(*filter.children[at], field);
    if (child == nullptr) continue;
    if (copy == nullptr) copy = std::make_shared<FilterNode>(filter);
    copy->children[at] = std::move(child);
  }
  return copy;
}

bool implies_part(const FilterNode& filter, const FilterNode& part) {
  std::vector<const FilterNode*> conjuncts;
  collect_conjuncts(filter, &conjuncts);
  const bool is_said = std::any_of(conjuncts.begin(), conjuncts.end(),
                                   [&](const FilterNode* one) { return same_filter(*one, part); });
  if (is_said || part.op == FilterOperator::kTrue) return true;
  if (part.op == FilterOperator::kExists) return requires_value(filter, part.path);
  // First what the filter says, which is nothing in most cases: every query asks this of each
  // index, whose condition may have a long list.
  const StoredTimes stored =
      part.times == TimeOrder::kInstant ? StoredTimes::kRestated : StoredTimes::kAsWritten;
  const ValueSet values = field_bounds(filter, part.path, false, stored);
  if (values.is_all()) return false;
  // Null may stand for a document without any value, which satisfies no comparison.
  if (may_have_no_value(part.path.steps()) && values.contains(JsonValue())) return false;
  if (part.op == FilterOperator::kIn) return are_listed(values, part);
  ValueSet wanted;
  bool exact = false;
  return condition_values(part, stored, &wanted, &exact) && exact && wanted.includes(values);
}

}  // namespace

bool has_wider_bounds(const FilterNode& filter, StoredTimes stored) {
  using enum FilterOperator;
  if (stored == StoredTimes::kStandard || filter.op == kKey) return false;
  if (!filter.children.empty()) {
    return std::ranges::any_of(filter.children, [&](const FilterNodePtr& child) {
      return has_wider_bounds(*child, stored);
    });
  }
  if (filter.op == kMatches || filter.op == kContains || filter.op == kEqualIgnoringCase)
    return stored == StoredTimes::kRestated;
  if (filter.times == TimeOrder::kInstant) return stored == StoredTimes::kAsWritten;
  const bool is_range = filter.op >= kLess && filter.op <= kGreaterEqual;
  return stored == StoredTimes::kRestated && is_range && may_separate_times(filter.operand);
}

ValueSet field_bounds(const FilterNode& filter, const SingularPath& field, bool single_valued,
                      StoredTimes stored) {
  return Bounds(field.steps(), single_valued, false, stored).of(filter);
}

FilterNodePtr without_string_searches(const FilterNode& filter, const SingularPath& field) {
  return without_searches(filter, field.steps());
}

ValueSet key_bounds(const FilterNode& filter) {
  const auto of_condition = [](const FilterNode& node) {
    return node.op == FilterOperator::kKey
               ? field_bounds(*node.children.front(), {}, true, StoredTimes::kAsWritten)
               : ValueSet::all();
  };
  return combine(filter, of_condition,
                 [](const auto& a, const auto& b) { return intersect(a, b); });
}

ValueSet caseless_bounds(const FilterNode& filter, const SingularPath& field) {
  const auto of_condition = [&](const FilterNode& node) {
    const bool bounds =
        node.op == FilterOperator::kEqualIgnoringCase && is_path(node.path, field.steps());
    return bounds ? ValueSet::point(node.operand) : ValueSet::all();
  };
  // Values that differ may be equal here, so the sets cannot be intersected.
  return combine(filter, of_condition,
                 [](const auto& a, const auto& b) { return a.is_all() ? b : a; });
}

std::vector<ValueSet> required_points(const FilterNode& filter, const SingularPath& field,
                                      StoredTimes stored) {
  std::vector<const FilterNode*> conjuncts;
  collect_conjuncts(filter, &conjuncts);
  conjuncts.resize(std::min(conjuncts.size(), kConsideredConditions));
  std::vector<ValueSet> points;
  const auto add = [&](ValueSet values) {
    if (points.size() < kConsideredConditions && values.intervals().size() == 1 &&
        values.is_points() && !values.overlaps_arrays()) {
      points.push_back(std::move(values));
    }
  };
  for (const FilterNode* one : conjuncts) {
    if (one->op == FilterOperator::kAll && is_path(one->path, field.steps())) {
      for (const JsonValue& value : one->sorted) add(values_of_item(*one, value, stored));
    } else {
      add(field_bounds(*one, field, false, stored));
    }
  }
  return points;
}

bool matches_nothing(const FilterNode& filter) {
  const auto is_nothing = [](const FilterNodePtr& child) { return matches_nothing(*child); };
  switch (filter.op) {
    case FilterOperator::kAnd:
    case FilterOperator::kAnyElement:
      return std::any_of(filter.children.begin(), filter.children.end(), is_nothing);
    case FilterOperator::kOr:
      return std::all_of(filter.children.begin(), filter.children.end(), is_nothing);
    case FilterOperator::kNot:
      return filter.children.front()->op == FilterOperator::kTrue;
    case FilterOperator::kIn:
    case FilterOperator::kAll:
      return filter.operand.as_array().empty();
    default:
      return false;
  }
}

bool requires_value(const FilterNode& filter, const SingularPath& path) {
  if (!field_bounds(filter, path, false).contains(JsonValue())) return true;
  std::vector<const FilterNode*> conjuncts;
  collect_conjuncts(filter, &conjuncts);
  return std::any_of(conjuncts.begin(), conjuncts.end(), [&](const FilterNode* one) {
    return one->op == FilterOperator::kExists && same_path(one->path, path);
  });
}

bool implies(const FilterNode& filter, const FilterNode& condition) {
  if (same_filter(filter, condition)) return true;
  std::vector<const FilterNode*> parts;
  collect_conjuncts(condition, &parts);
  return std::all_of(parts.begin(), parts.end(),
                     [&](const FilterNode* part) { return implies_part(filter, *part); });
}

}  // namespace ashlar
