#include "index/definition_version.h"

#include <algorithm>

#include "filter/path_values.h"

namespace ashlar {
namespace {

// Version 1 took it for an array index only.
bool has_position(const SingularPath& path) {
  return std::ranges::any_of(path.steps(), &PathStep::is_position);
}

// The text syntax of version 1 also took digits too many for a position as an array index.
bool has_name_of_digits(const SingularPath& path) {
  return std::ranges::any_of(path.steps(), [](const PathStep& step) {
    return !step.name.empty() && step.name.find_first_not_of("0123456789") == std::string::npos;
  });
}

// May say yes for a filter that means the same in both versions.
bool differs_in_version_1(const FilterNode& node) {
  if (has_name_of_digits(node.path) || node.op == FilterOperator::kModulo) return true;
  // Scalar elements matched negative conditions on fields, and {"$elemMatch": {}}, which is
  // parsed as an `or` of types.
  if (node.op == FilterOperator::kAnyElement &&
      (node.tests_fields_only || node.children.front()->op == FilterOperator::kOr))
    return true;
  // "int" and "long" matched every whole number, "double" and "decimal" every number.
  if (node.op == FilterOperator::kType && is_number_format(node.type)) return true;
  // An array without objects on the path counted as a missing value.
  if (accepts_missing(node) && may_have_no_value(node.path.steps())) return true;
  if (node.op == FilterOperator::kNot) {  // `is not null` matched a missing field
    const FilterNode& child = *node.children.front();
    if (child.op == FilterOperator::kType && child.type == ValueType::kNull) return true;
  }
  return std::ranges::any_of(
      node.children, [](const FilterNodePtr& child) { return differs_in_version_1(*child); });
}

}  // namespace

int64_t needed_definition_version(const std::vector<SingularPath>& fields,
                                  const FilterNode& filter) {
  return std::ranges::any_of(fields, has_position) || differs_in_version_1(filter) ? 2 : 1;
}

}  // namespace ashlar
