#include "filter/filter.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "document/json_order.h"
#include "filter/collation.h"
#include "filter/json_spelling.h"
#include "filter/operands.h"
#include "filter/simple_spelling.h"
#include "filter/text_spelling.h"

namespace ashlar {
namespace {

// What can be compared with one another.
int class_of(const JsonValue& value) {
  return value.is_number() ? static_cast<int>(JsonValue::Kind::kInt)
                           : static_cast<int>(value.kind());
}

bool compares(FilterOperator op, const JsonValue& value, const JsonValue& operand,
              TimeOrder times) {
  if (class_of(value) != class_of(operand)) return false;
  const std::weak_ordering order = compare_json(value, operand, times);
  switch (op) {
    case FilterOperator::kEqual:
      return order == 0;
    case FilterOperator::kLess:
      return order < 0;
    case FilterOperator::kLessEqual:
      return order <= 0;
    case FilterOperator::kGreater:
      return order > 0;
    case FilterOperator::kGreaterEqual:
      return order >= 0;
    default:
      return false;
  }
}

const JsonValue& value_or_null(const JsonValue* value) {
  static const JsonValue& null = *new JsonValue;  // static objects may still query
  return value != nullptr ? *value : null;
}

bool any_compares(FilterOperator op, const FilterNode& node, const JsonValue& operand,
                  const JsonValue& document, PathRoot root) {
  return visit_compared_values(
      document, node.path,
      [&](const JsonValue* value) {
        return compares(op, value_or_null(value), operand, node.times);
      },
      root);
}

bool has_size(const JsonValue& value, const JsonValue& size) {
  return value.is_array() &&
         compare_json(JsonValue::integer(static_cast<int64_t>(value.as_array().size())), size) == 0;
}

bool leaves_remainder(const JsonValue& value, const JsonValue::Array& operands) {
  const int64_t divisor = operands[0].as_int();
  const int64_t remainder = operands[1].as_int();
  if (value.kind() == JsonValue::Kind::kUint) {
    const auto bits = static_cast<uint64_t>(divisor);
    return std::cmp_equal(value.as_uint() % (divisor < 0 ? 0 - bits : bits), remainder);
  }
  const auto number = truncated_integer(value);
  // INT64_MIN % -1 overflows.
  return number && (divisor == -1 ? 0 : *number % divisor) == remainder;
}

bool any_element_matches(const JsonValue& value, const FilterNode& node) {
  if (!value.is_array()) return false;
  const auto& elements = value.as_array();
  return std::any_of(elements.begin(), elements.end(), [&](const JsonValue& element) {
    if (node.tests_fields_only && !element.is_object() && !element.is_array()) return false;
    return matches(*node.children.front(), element, PathRoot::kElement);
  });
}

template <typename Predicate>
bool any_value(const FilterNode& node, const JsonValue& document, PathRoot root,
               Predicate predicate) {
  return visit_path_values(
      document, node.path,
      [&](const JsonValue* value) { return value != nullptr && predicate(*value); }, root);
}

template <typename Predicate>
bool any_compared_value(const FilterNode& node, const JsonValue& document, PathRoot root,
                        Predicate predicate) {
  return visit_compared_values(
      document, node.path,
      [&](const JsonValue* value) { return value != nullptr && predicate(*value); }, root);
}

// The place of the value in the node's sorted list, or the list's size.
std::size_t place_in_list(const FilterNode& node, const JsonValue& value) {
  const auto at = std::ranges::partition_point(node.sorted, [&](const JsonValue& item) {
    return compare_json(item, value, node.times) < 0;
  });
  const bool is_there = at != node.sorted.end() && compare_json(*at, value, node.times) == 0;
  return is_there ? static_cast<std::size_t>(at - node.sorted.begin()) : node.sorted.size();
}

bool is_part_of_string(const JsonValue& part, const FilterNode& node, const JsonValue& document,
                       PathRoot root) {
  if (node.op != FilterOperator::kContains || !part.is_string()) return false;
  return any_value(node, document, root, [&](const JsonValue& value) {
    // Unlike find(), memmem() takes linear time.
    return value.is_string() && ::memmem(value.as_text().data(), value.as_text().size(),
                                         part.as_text().data(), part.as_text().size()) != nullptr;
  });
}

// For kAll and kContains.
bool has_all(const FilterNode& node, const JsonValue& document, PathRoot root) {
  const JsonValue::Array& list = node.sorted;
  if (list.size() == 1) {
    return any_compares(FilterOperator::kEqual, node, list.front(), document, root) ||
           is_part_of_string(list.front(), node, document, root);
  }
  std::vector<bool> found(list.size());
  std::size_t missing = list.size();
  const auto note = [&](const JsonValue* value) {
    const std::size_t place = place_in_list(node, value_or_null(value));
    if (place == list.size()) return false;
    if (!found[place]) --missing;
    found[place] = true;
    return missing == 0;
  };
  if (visit_compared_values(document, node.path, note, root)) return true;
  for (std::size_t place = 0; place < list.size(); ++place) {
    if (!found[place] && !is_part_of_string(list[place], node, document, root)) return false;
  }
  return !list.empty();
}

}  // namespace

bool matches(const FilterNode& node, const JsonValue& document, PathRoot root,
             std::string_view key) {
  const auto child_matches = [&](const FilterNodePtr& child) {
    return matches(*child, document, root, key);
  };
  switch (node.op) {
    case FilterOperator::kTrue:
      return true;
    case FilterOperator::kAnd:
      return std::all_of(node.children.begin(), node.children.end(), child_matches);
    case FilterOperator::kOr:
      return std::any_of(node.children.begin(), node.children.end(), child_matches);
    case FilterOperator::kNot:
      return !child_matches(node.children.front());
    case FilterOperator::kEqual:
    case FilterOperator::kLess:
    case FilterOperator::kLessEqual:
    case FilterOperator::kGreater:
    case FilterOperator::kGreaterEqual:
      return any_compares(node.op, node, node.operand, document, root);
    case FilterOperator::kIn:
      return visit_compared_values(
          document, node.path,
          [&](const JsonValue* value) {
            return place_in_list(node, value_or_null(value)) < node.sorted.size();
          },
          root);
    case FilterOperator::kAll:
    case FilterOperator::kContains:
      return has_all(node, document, root);
    case FilterOperator::kExists:
      return any_value(node, document, root, [](const JsonValue&) { return true; });
    case FilterOperator::kType:
      return any_compared_value(node, document, root,
                                [&](const JsonValue& value) { return has_type(value, node.type); });
    case FilterOperator::kMatches:
      return any_compared_value(node, document, root, [&](const JsonValue& value) {
        return value.is_string() && node.pattern->is_found_in(value.as_text());
      });
    case FilterOperator::kSize:
      return any_value(node, document, root,
                       [&](const JsonValue& value) { return has_size(value, node.operand); });
    case FilterOperator::kModulo:
      return any_compared_value(node, document, root, [&](const JsonValue& value) {
        return leaves_remainder(value, node.operand.as_array());
      });
    case FilterOperator::kAnyElement:
      return any_value(node, document, root,
                       [&](const JsonValue& value) { return any_element_matches(value, node); });
    case FilterOperator::kEqualIgnoringCase:
      return any_compared_value(node, document, root, [&](const JsonValue& value) {
        return value.is_string() &&
               (value.as_text() == node.operand.as_text() ||
                Collation::ignoring_case().sort_key(value.as_text()) == node.sort_key);
      });
    case FilterOperator::kKey:
      return matches(*node.children.front(), JsonValue::string(std::string(key)));
  }
  return false;
}

void add_wanted_parts(const FilterNode& filter, WantedParts* wanted) {
  switch (filter.op) {
    case FilterOperator::kTrue:
    case FilterOperator::kKey:
      return;
    case FilterOperator::kAnd:
    case FilterOperator::kOr:
    case FilterOperator::kNot:
      for (const FilterNodePtr& child : filter.children) add_wanted_parts(*child, wanted);
      return;
    default:
      // Of kAnyElement, too: filters of elements read what is below the path.
      wanted->add(filter.path);
  }
}

bool Filter::matches(const JsonValue& document, std::string_view key) const {
  return ashlar::matches(*root_, document, PathRoot::kDocument, key);
}

Result<Filter> Filter::parse(std::string_view text) {
  if (FilterNodePtr simple = parse_simple_filter(text)) return Filter(std::move(simple));
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  const bool is_json = first != std::string_view::npos && text[first] == '{';
  auto root = is_json ? parse_json_filter(text) : parse_text_filter(text);
  if (!root.ok()) return root.status();
  return Filter(std::move(root).value());
}

std::string Filter::to_text() const {
  return write_text_filter(*root_);
}
std::string Filter::to_json() const {
  return write_json_filter(*root_);
}

}  // namespace ashlar
