#include <algorithm>

#include "base/ascii.h"
#include "document/json_text.h"
#include "filter/path_text.h"
#include "filter/text_spelling.h"

namespace ashlar {
namespace {

void append_filter(const FilterNode& filter, std::string* out);

// Sorted.
constexpr std::string_view kReservedWords[] = {"and", "between", "contains", "exists", "false",
                                               "in",  "is",      "matches",  "not",    "null",
                                               "or",  "starts",  "true"};

std::string spell_path(const SingularPath& path) {
  const auto& steps = path.steps();
  if (steps.empty()) return "$";
  if (steps.front().is_index || !has_plain_names(path) || is_reserved_word(steps.front().name)) {
    return path.to_string();
  }
  std::string text;
  for (const PathStep& step : steps) {
    if (step.is_index) {
      text.append("[").append(std::to_string(step.index)).append("]");
    } else {
      text.append(text.empty() ? "" : ".").append(step.name);
    }
  }
  return text;
}

std::string_view comparison_sign(FilterOperator op) {
  switch (op) {
    case FilterOperator::kEqual:
      return " = ";
    case FilterOperator::kLess:
      return " < ";
    case FilterOperator::kLessEqual:
      return " <= ";
    case FilterOperator::kGreater:
      return " > ";
    case FilterOperator::kGreaterEqual:
      return " >= ";
    case FilterOperator::kEqualIgnoringCase:
      return " ieq ";
    default:
      return {};
  }
}

std::string_view spell_type(ValueType type) {
  return type == ValueType::kNull ? "stored null" : to_string(type);
}

void append_list(const JsonValue::Array& list, std::string* out) {
  out->push_back('(');
  bool first = true;
  for (const JsonValue& value : list) {
    if (!first) out->append(", ");
    first = false;
    append_json(value, out);
  }
  out->push_back(')');
}

// Between slashes if it can be written there as it is.
void append_pattern(const Pattern& pattern, std::string* out) {
  const std::string& source = pattern.source();
  const bool is_plain =
      !source.empty() && std::all_of(source.begin(), source.end(), [](char character) {
        return character != '/' && static_cast<unsigned char>(character) >= 0x20;
      });
  if (is_plain) {
    out->append("/").append(source).append("/");
  } else {
    append_json(JsonValue::string(source), out);
  }
  out->append(pattern.flags());
}

// A child that binds less closely than its parent stands in parentheses.
void append_child(const FilterNode& child, bool in_parentheses, std::string* out) {
  if (in_parentheses) out->push_back('(');
  append_filter(child, out);
  if (in_parentheses) out->push_back(')');
}

void append_children(const FilterNode& filter, std::string* out) {
  const bool is_and = filter.op == FilterOperator::kAnd;
  bool first = true;
  for (const FilterNodePtr& child : filter.children) {
    if (!first) out->append(is_and ? " and " : " or ");
    first = false;
    append_child(*child, is_and && child->op == FilterOperator::kOr, out);
  }
}

void append_negation(const FilterNode& child, std::string* out) {
  const std::string path = spell_path(child.path);
  switch (child.op) {
    case FilterOperator::kTrue:
      out->append("false");
      break;
    case FilterOperator::kEqual:
      out->append(path).append(" != ");
      append_json(child.operand, out);
      break;
    case FilterOperator::kIn:
      out->append(path).append(" not in ");
      append_list(child.operand.as_array(), out);
      break;
    case FilterOperator::kExists:
      out->append(path).append(" is missing");
      break;
    case FilterOperator::kType:
      out->append(path).append(" is not ").append(spell_type(child.type));
      break;
    default:
      out->append("not ");
      append_child(child, child.op == FilterOperator::kAnd || child.op == FilterOperator::kOr, out);
  }
}

void append_all(const std::string& path, const FilterNode& filter, std::string* out) {
  const JsonValue::Array& list = filter.operand.as_array();
  const bool needs_has =
      filter.op == FilterOperator::kAll && std::ranges::any_of(list, &JsonValue::is_string);
  out->append(path).append(needs_has ? " has " : " contains ");
  if (list.size() == 1 && !needs_has) {
    append_json(list.front(), out);
  } else {
    out->append("all ");
    append_list(list, out);
  }
}

void append_filter(const FilterNode& filter, std::string* out) {
  const std::string path = spell_path(filter.path);
  switch (filter.op) {
    case FilterOperator::kTrue:
      out->append("true");
      break;
    case FilterOperator::kAnd:
    case FilterOperator::kOr:
      append_children(filter, out);
      break;
    case FilterOperator::kNot:
      append_negation(*filter.children.front(), out);
      break;
    case FilterOperator::kEqual:
    case FilterOperator::kLess:
    case FilterOperator::kLessEqual:
    case FilterOperator::kGreater:
    case FilterOperator::kGreaterEqual:
    case FilterOperator::kEqualIgnoringCase:
      out->append(path).append(comparison_sign(filter.op));
      append_json(filter.operand, out);
      break;
    case FilterOperator::kIn:
      out->append(path).append(" in ");
      append_list(filter.operand.as_array(), out);
      break;
    case FilterOperator::kAll:
    case FilterOperator::kContains:
      append_all(path, filter, out);
      break;
    case FilterOperator::kExists:
      out->append(path).append(" exists");
      break;
    case FilterOperator::kType:
      out->append(path).append(" is ").append(spell_type(filter.type));
      break;
    case FilterOperator::kMatches:
      out->append(path).append(" matches ");
      append_pattern(*filter.pattern, out);
      break;
    case FilterOperator::kSize:
      out->append("size(").append(path).append(") = ");
      append_json(filter.operand, out);
      break;
    case FilterOperator::kModulo:
      out->append(path).append(" % ").append(to_json(filter.operand.as_array()[0]));
      out->append(" = ").append(to_json(filter.operand.as_array()[1]));
      break;
    case FilterOperator::kKey:
      out->append("$key").append(write_text_filter(*filter.children.front()), 1);
      break;
    case FilterOperator::kAnyElement:
      out->append("any ").append(path).append(" (");
      append_filter(*filter.children.front(), out);
      out->push_back(')');
      break;
  }
}

}  // namespace

bool is_reserved_word(std::string_view name) {
  return std::binary_search(std::begin(kReservedWords), std::end(kReservedWords), to_lower(name));
}

std::string write_text_filter(const FilterNode& filter) {
  std::string text;
  append_filter(filter, &text);
  return text;
}

}  // namespace ashlar
