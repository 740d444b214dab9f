#include "ashlar/condition.h"

#include <ranges>
#include <utility>
#include <vector>

#include "document/json_text.h"
#include "filter/filter_depth.h"
#include "filter/filter_limits.h"
#include "filter/filter_source.h"
#include "filter/json_spelling.h"
#include "filter/path_text.h"

namespace ashlar {
namespace {

template <typename T>
T or_refuse(Result<T> result) {
  if (!result.ok()) argument_internal::refuse("filter: " + std::string(result.status().message()));
  return *std::move(result);
}

FilterNodePtr within_depth(FilterNodePtr root) {
  const Status status = check_filter_depth(filter_depth(*root));
  if (!status.ok()) argument_internal::refuse(status.message());
  return root;
}

// NOLINTNEXTLINE(misc-no-recursion): both have the same limited depth
FilterNodePtr either_form(const FilterNodePtr& a, const FilterNodePtr& b) {
  using enum FilterOperator;
  if (same_filter(*a, *b)) return a;
  if (a->op >= kLess && a->op <= kGreaterEqual)
    argument_internal::refuse(
        "an enum is stored by name, so list its values with $in, not a bound");
  if (a->op == kEqual || a->op == kIn) {
    JsonValue::Array values;
    for (const FilterNode* const form : {a.get(), b.get()}) {
      if (form->op == kEqual) values.push_back(form->operand);
      values.append_range(form->sorted);
    }
    return make_comparison(kIn, a->path, JsonValue::array(std::move(values)));
  }
  if (a->children.empty() || a->children.size() != b->children.size()) return make_or({a, b});
  std::vector<FilterNodePtr> children;
  for (const auto& [first, second] : std::views::zip(a->children, b->children))
    children.push_back(either_form(first, second));
  if (a->op == kOr) return make_or(std::move(children));
  auto copy = std::make_shared<FilterNode>(*a);
  copy->children = std::move(children);
  return copy;
}

}  // namespace

Condition::Condition() : root_(make_true()) {}

Condition::Condition(std::string_view path, std::string_view name, std::string_view operand)
    : root_(within_depth(
          or_refuse(read_json_condition(path, name, or_refuse(parse_json(operand)))))) {}

Condition::Condition(std::string_view path, const Condition& element)
    : root_(within_depth(make_any_element(or_refuse(parse_dotted_path(path)), element.root_))) {}

Condition Condition::parse(std::string_view filter) {
  const Result<Filter> parsed = parse_limited_filter(filter);
  if (!parsed.ok()) argument_internal::refuse(parsed.status().message());
  return Condition(parsed->shared_root());
}

Condition Condition::in_either_form(const Condition& first, const Condition& second) {
  return Condition(within_depth(either_form(first.root_, second.root_)));
}

std::string Condition::to_string() const {
  return Filter(root_).to_json();
}

Condition operator&&(const Condition& a, const Condition& b) {
  return Condition(within_depth(make_and({a.root_, b.root_})));
}

Condition operator||(const Condition& a, const Condition& b) {
  return Condition(within_depth(make_or({a.root_, b.root_})));
}

Condition operator!(const Condition& condition) {
  return Condition(within_depth(make_not(condition.root_)));
}

FilterSource::FilterSource(const argument_internal::FilterText& given)
    : text_(given), tree_(given.condition != nullptr ? &given.condition->root_ : nullptr) {}

std::string_view FilterSource::text() const {
  if (tree_ == nullptr) return text_;
  if (printed_.empty()) printed_ = Filter(*tree_).to_json();
  return printed_;
}

}  // namespace ashlar
