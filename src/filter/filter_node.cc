#include "filter/filter_node.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/check.h"
#include "base/recycled.h"
#include "base/try.h"
#include "document/json_order.h"
#include "document/utf8.h"
#include "filter/collation.h"

namespace ashlar {
namespace {

std::shared_ptr<FilterNode> new_node(FilterOperator op, SingularPath path = {}) {
  auto node = std::allocate_shared<FilterNode>(RecyclingAllocator<FilterNode>());
  node->op = op;
  node->path = std::move(path);
  return node;
}

// [FIL-1] kAnd or kOr of the children, those of the same operator replaced by theirs.
FilterNodePtr join(FilterOperator op, std::vector<FilterNodePtr> children) {
  if (children.size() == 1) return std::move(children.front());
  auto node = new_node(op);
  node->children.reserve(children.size());
  for (FilterNodePtr& child : children) {
    if (child->op == op) {
      node->children.insert(node->children.end(), child->children.begin(), child->children.end());
    } else {
      node->children.push_back(std::move(child));
    }
  }
  return node;
}

bool is_true(const FilterNodePtr& node) {
  return node->op == FilterOperator::kTrue;
}

bool tests_element_itself(const FilterNode& filter) {
  switch (filter.op) {
    case FilterOperator::kTrue:
      return false;
    case FilterOperator::kAnd:
    case FilterOperator::kOr:
    case FilterOperator::kNot:
      return std::any_of(filter.children.begin(), filter.children.end(),
                         [](const FilterNodePtr& child) { return tests_element_itself(*child); });
    default:
      return filter.path.steps().empty();
  }
}

ValueType number_format(const JsonValue& number) {
  if (number.kind() != JsonValue::Kind::kInt) return ValueType::kDouble;
  return std::in_range<int32_t>(number.as_int()) ? ValueType::kInt : ValueType::kLong;
}

bool is_integer(const JsonValue& value) {
  switch (value.kind()) {
    case JsonValue::Kind::kInt:
    case JsonValue::Kind::kUint:
      return true;
    case JsonValue::Kind::kDouble: {
      constexpr double kLeast = -9223372036854775808.0;
      constexpr double kTooLarge = 18446744073709551616.0;
      const double number = value.as_double();
      return std::trunc(number) == number && number >= kLeast && number < kTooLarge;
    }
    default:
      return false;
  }
}

void sort_list(FilterNode* node) {
  const auto order = [&](const JsonValue& a, const JsonValue& b) {
    return compare_json(a, b, node->times);
  };
  JsonValue::Array& sorted = node->sorted;
  sorted = node->operand.as_array();
  std::ranges::sort(sorted, [&](const auto& a, const auto& b) { return order(a, b) < 0; });
  const auto repeated =
      std::ranges::unique(sorted, [&](const auto& a, const auto& b) { return order(a, b) == 0; });
  sorted.erase(repeated.begin(), repeated.end());
}

// Replaces each condition by replace(condition), and shares the parts in which nothing changes.
template <typename Replace>
FilterNodePtr replace_conditions(const FilterNodePtr& filter, const Replace& replace) {
  if (filter->children.empty()) return replace(filter);
  std::vector<FilterNodePtr> children;
  children.reserve(filter->children.size());
  for (const FilterNodePtr& child : filter->children)
    children.push_back(replace_conditions(child, replace));
  if (children == filter->children) return filter;
  auto copy = std::make_shared<FilterNode>(*filter);
  copy->children = std::move(children);
  return copy;
}

}  // namespace

std::string_view to_string(ValueType type) {
  switch (type) {
    case ValueType::kNull:
      return "null";
    case ValueType::kBool:
      return "bool";
    case ValueType::kNumber:
      return "number";
    case ValueType::kInteger:
      return "integer";
    case ValueType::kString:
      return "string";
    case ValueType::kArray:
      return "array";
    case ValueType::kInt:
      return "int";
    case ValueType::kLong:
      return "long";
    case ValueType::kDouble:
      return "double";
    case ValueType::kDecimal:
      return "decimal";
    case ValueType::kObject:
      return "object";
  }
  return {};
}

std::optional<ValueType> value_type_named(std::string_view name) {
  for (auto type = ValueType::kNull; type <= ValueType::kObject;
       type = static_cast<ValueType>(static_cast<int>(type) + 1)) {
    if (to_string(type) == name) return type;
  }
  return std::nullopt;
}

bool has_type(const JsonValue& value, ValueType type) {
  switch (type) {
    case ValueType::kNull:
      return value.is_null();
    case ValueType::kBool:
      return value.kind() == JsonValue::Kind::kBool;
    case ValueType::kNumber:
      return value.is_number();
    case ValueType::kInteger:
      return is_integer(value);
    case ValueType::kString:
      return value.is_string();
    case ValueType::kArray:
      return value.is_array();
    case ValueType::kInt:
    case ValueType::kLong:
    case ValueType::kDouble:
    case ValueType::kDecimal:
      return value.is_number() && number_format(value) == type;
    case ValueType::kObject:
      return value.is_object();
  }
  return false;
}

FilterNodePtr make_true() {
  // Never destroyed: static objects may still query.
  static const FilterNodePtr& node = *new FilterNodePtr(new_node(FilterOperator::kTrue));
  return node;
}

FilterNodePtr make_and(std::vector<FilterNodePtr> children) {
  std::erase_if(children, is_true);
  if (children.empty()) return make_true();
  return join(FilterOperator::kAnd, std::move(children));
}

FilterNodePtr make_or(std::vector<FilterNodePtr> children) {
  if (children.empty()) return make_not(make_true());
  if (std::any_of(children.begin(), children.end(), is_true)) return make_true();
  return join(FilterOperator::kOr, std::move(children));
}

FilterNodePtr make_not(FilterNodePtr child) {
  if (child->op == FilterOperator::kNot) return child->children.front();
  auto node = new_node(FilterOperator::kNot);
  node->children.push_back(std::move(child));
  return node;
}

FilterNodePtr make_comparison(FilterOperator op, SingularPath path, JsonValue operand) {
  using enum FilterOperator;
  auto node = new_node(op, std::move(path));
  if (has_time(operand)) node->times = TimeOrder::kInstant;
  node->operand = std::move(operand);
  if (op == kIn || op == kAll || op == kContains) {
    ASHLAR_CHECK(node->operand.is_array());
    sort_list(node.get());
  }
  return node;
}

FilterNodePtr make_contains(SingularPath path, JsonValue list) {
  const bool has_string = std::ranges::any_of(list.as_array(), &JsonValue::is_string);
  return make_comparison(has_string ? FilterOperator::kContains : FilterOperator::kAll,
                         std::move(path), std::move(list));
}

FilterNodePtr make_is_null(SingularPath path) {
  auto node = new_node(FilterOperator::kEqual, std::move(path));
  node->is_null_test = true;
  return node;
}

FilterNodePtr make_exists(SingularPath path) {
  return new_node(FilterOperator::kExists, std::move(path));
}

FilterNodePtr make_type(SingularPath path, ValueType type) {
  auto node = new_node(FilterOperator::kType, std::move(path));
  node->type = type;
  return node;
}

FilterNodePtr make_matches(SingularPath path, std::shared_ptr<const Pattern> pattern) {
  auto node = new_node(FilterOperator::kMatches, std::move(path));
  node->pattern = std::move(pattern);
  return node;
}

FilterNodePtr make_any_element(SingularPath path, FilterNodePtr child) {
  auto node = new_node(FilterOperator::kAnyElement, std::move(path));
  node->tests_fields_only = !tests_element_itself(*child);
  node->children.push_back(std::move(child));
  return node;
}

Result<FilterNodePtr> make_equal_ignoring_case(SingularPath path, JsonValue operand) {
  if (!operand.is_string()) return Status::invalid_argument("$ieq takes a string");
  ASHLAR_TRY(require_icu("$ieq"));
  auto node = new_node(FilterOperator::kEqualIgnoringCase, std::move(path));
  node->sort_key = Collation::ignoring_case().sort_key(operand.as_text());
  node->operand = std::move(operand);
  return FilterNodePtr(std::move(node));
}

// Each comparison gets a kKey of its own, so that both spellings can write any such tree.
Result<FilterNodePtr> make_key_condition(const FilterNodePtr& filter) {
  using enum FilterOperator;
  if (filter->op == kAnd || filter->op == kOr || filter->op == kNot) {
    auto copy = std::make_shared<FilterNode>(*filter);
    for (FilterNodePtr& child : copy->children) {
      ASHLAR_TRY_ASSIGN(child, make_key_condition(child));
    }
    return FilterNodePtr(std::move(copy));
  }
  const auto is_text = [](const JsonValue& key) {
    return key.is_string() && is_utf8(key.as_text());
  };
  const bool compares_text = filter->op == kIn ? std::ranges::all_of(filter->sorted, is_text)
                                               : filter->op == kMatches || is_text(filter->operand);
  if (!compares_text) {
    return Status::invalid_argument(
        "$key is compared with whole keys as UTF-8 strings: \"user:1\"");
  }
  auto node = new_node(kKey);
  node->children.push_back(with_times_as_text(filter));
  return FilterNodePtr(std::move(node));
}

FilterNodePtr with_old_operators(const FilterNodePtr& filter) {
  return replace_conditions(filter, [](const FilterNodePtr& node) {
    if (node->is_null_test) return make_type(node->path, ValueType::kNull);
    if (node->op != FilterOperator::kContains) return node;
    return make_comparison(FilterOperator::kAll, node->path, node->operand);
  });
}

FilterNodePtr with_times_as_text(const FilterNodePtr& filter) {
  return replace_conditions(filter, [](const FilterNodePtr& node) -> FilterNodePtr {
    if (node->times == TimeOrder::kText) return node;
    auto copy = std::make_shared<FilterNode>(*node);
    copy->times = TimeOrder::kText;
    if (!copy->sorted.empty()) sort_list(copy.get());
    return copy;
  });
}

bool has_operator(const FilterNode& filter, FilterOperator op) {
  return filter.op == op || std::ranges::any_of(filter.children, [op](const FilterNodePtr& child) {
           return has_operator(*child, op);
         });
}

Status refuse_key_condition(const FilterNode& filter, std::string_view place) {
  if (!has_operator(filter, FilterOperator::kKey)) return {};
  return Status::invalid_argument("$key cannot be used in " + std::string(place));
}

bool accepts_missing(const FilterNode& node) {
  switch (node.op) {
    case FilterOperator::kEqual:
    case FilterOperator::kLessEqual:
    case FilterOperator::kGreaterEqual:
      return node.operand.is_null();
    case FilterOperator::kIn:
    case FilterOperator::kAll:
    case FilterOperator::kContains:
      return !node.sorted.empty() && node.sorted.front().is_null();
    default:
      return false;
  }
}

bool same_path(const SingularPath& a, const SingularPath& b) {
  return std::equal(a.steps().begin(), a.steps().end(), b.steps().begin(), b.steps().end(),
                    [](const PathStep& one, const PathStep& other) {
                      return one.is_index == other.is_index &&
                             (one.is_index ? one.index == other.index : one.name == other.name);
                    });
}

bool same_filter(const FilterNode& a, const FilterNode& b) {
  if (a.op != b.op || a.type != b.type || a.times != b.times || !same_path(a.path, b.path))
    return false;
  // kContains also searches for the text of a time.
  const TimeOrder times = a.op == FilterOperator::kContains ? TimeOrder::kText : a.times;
  if (a.operand.kind() != b.operand.kind() || compare_json(a.operand, b.operand, times) != 0)
    return false;
  if ((a.pattern == nullptr) != (b.pattern == nullptr)) return false;
  if (a.pattern != nullptr &&
      (a.pattern->source() != b.pattern->source() || a.pattern->flags() != b.pattern->flags())) {
    return false;
  }
  return std::equal(a.children.begin(), a.children.end(), b.children.begin(), b.children.end(),
                    [](const FilterNodePtr& one, const FilterNodePtr& other) {
                      return same_filter(*one, *other);
                    });
}

}  // namespace ashlar
