#include "filter/filter_limits.h"

#include <algorithm>
#include <string>

#include "base/immediate.h"
#include "base/try.h"
#include "filter/filter_folding.h"
#include "filter/path_values.h"
#include "filter/pattern.h"
#include "filter/pattern_trial.h"

namespace ashlar {
namespace {

// Comparing objects sorts their members; so many of them cost as much as one more condition.
constexpr std::size_t kMembersPerCondition = 8;
// `contains` searches so many bytes in the time of one step.
constexpr std::size_t kSearchedBytesPerStep = 64;
// Parsing and planning take this many times as long for a byte as the parsing of a document.
constexpr std::size_t kFilterCostPerByte = 8;

struct ValueSize {
  std::size_t values = 0;
  std::size_t members = 0;
  std::size_t string_bytes = 0;
};

void measure_value(const JsonValue& value, ValueSize* size) {
  ++size->values;
  if (value.is_string()) {
    size->string_bytes += value.as_text().size();
  } else if (value.is_array()) {
    for (const JsonValue& element : value.as_array()) measure_value(element, size);
  } else if (value.is_object()) {
    size->members += value.as_object().size();
    for (const auto& member : value.as_object()) measure_value(member.value, size);
  }
}

std::size_t members_of_largest_operand(const FilterNode& condition) {
  const auto members_of = [](const JsonValue& operand) {
    ValueSize size;
    measure_value(operand, &size);
    return size.members;
  };
  if (condition.sorted.empty()) return members_of(condition.operand);
  std::size_t most = 0;
  for (const JsonValue& item : condition.sorted) most = std::max(most, members_of(item));
  return most;
}

bool combines_filters(const FilterNode& node) {
  return node.op == FilterOperator::kAnd || node.op == FilterOperator::kOr ||
         node.op == FilterOperator::kNot;
}

// Steps that finding the values at a path takes: arrays on the way and wide objects are searched.
std::size_t steps_to_find(const JsonValue& value, const SingularPath& path, std::size_t at) {
  if (at == path.steps().size()) return 1;
  std::size_t steps = 1;
  if (value.is_array()) {
    for (const JsonValue& element : value.as_array()) steps += steps_to_find(element, path, at);
  } else if (value.is_object()) {
    steps += value.as_object().size() / kMembersPerCondition;
    const JsonValue* const member = value.find(path.steps()[at].name);
    if (member != nullptr) steps += steps_to_find(*member, path, at + 1);
  }
  return steps;
}

struct Steps {
  std::size_t of_conditions = 0;
  std::size_t of_patterns = 0;  // at worst
};

// Adds the steps of `filter` to *steps; false as soon as those of conditions exceed `most`.
bool add_steps(const FilterNode& filter, const JsonValue& document, std::size_t most,
               Steps* steps) {
  if (combines_filters(filter)) {
    return std::ranges::all_of(filter.children, [&](const FilterNodePtr& child) {
      return add_steps(*child, document, most, steps);
    });
  }
  ValueSize found;
  visit_path_values(document, filter.path, [&](const JsonValue* value) {
    if (value != nullptr) measure_value(*value, &found);
    return false;
  });
  const FilterSize size = filter_size(filter);
  steps->of_conditions += steps_to_find(document, filter.path, 0) + size.conditions * found.values;
  if (filter.op == FilterOperator::kContains)
    steps->of_conditions += found.string_bytes / kSearchedBytesPerStep;
  steps->of_patterns += size.pattern_width * found.string_bytes;
  return steps->of_conditions <= most;
}

Result<Filter> parse_within_budget(std::string_view text) {
  ASHLAR_TRY(immediate::check_parse(kFilterCostPerByte * text.size()));
  PatternBudget budget;  // NOLINT(misc-const-correctness): compiling patterns changes it
  Result<Filter> filter = Filter::parse(text);
  ASHLAR_TRY(budget.status());
  return filter;
}

}  // namespace

FilterSize filter_size(const FilterNode& filter) {
  FilterSize size;
  if (filter.children.empty()) {
    size.conditions = 1 + members_of_largest_operand(filter) / kMembersPerCondition;
  }
  if (filter.pattern != nullptr) size.pattern_width = filter.pattern->width();
  for (const FilterNodePtr& child : filter.children) {
    const FilterSize part = filter_size(*child);
    size.conditions += part.conditions;
    size.pattern_width += part.pattern_width;
  }
  return size;
}

Result<Filter> parse_limited_filter(const FilterSource& source) {
  Result<Filter> filter =
      source.tree() != nullptr ? Filter(*source.tree()) : parse_within_budget(source);
  if (!filter.ok() || filter_size(filter->root()).conditions <= kMaximumFilterConditions) {
    return filter;
  }
  const std::size_t conditions = filter_size(*fold_equalities(filter->shared_root())).conditions;
  if (conditions <= kMaximumFilterConditions) return filter;
  return Status::too_large("filter: it has " + std::to_string(conditions) +
                           " conditions; the limit is " + std::to_string(kMaximumFilterConditions) +
                           ", where the values that one field may equal count as one");
}

Status check_document_steps(const FilterNode& filter, const FilterSize& size,
                            const JsonValue& document, std::size_t text_bytes) {
  const std::size_t most = std::max(kMaximumDocumentSteps, kFreeStepsPerByte * text_bytes);
  if ((size.conditions + size.pattern_width) * text_bytes <= most) return {};
  Steps steps;
  if (!add_steps(filter, document, most, &steps)) {
    return Status::too_large(
        "the filter may take more than " + std::to_string(most) +
        " steps on this document (conditions times values); use a smaller filter");
  }
  if (steps.of_patterns <= most || patterns_are_fast(filter, document, text_bytes)) return {};
  return Status::too_large(
      "the filter's regular expressions need more than half a second for this document; simplify "
      "them");
}

}  // namespace ashlar
