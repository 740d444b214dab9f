#include "query/update_operators.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "document/json_order.h"
#include "document/json_text.h"
#include "filter/filter_limits.h"
#include "filter/json_spelling.h"
#include "filter/operands.h"
#include "filter/path_text.h"

namespace ashlar {
namespace {

constexpr std::string_view kEveryElement = ".$[]";
constexpr std::size_t kMaximumPushSortFields = 16;

// The offset of the first $[] that is not within a quoted name, or the size of the text.
std::size_t find_every_element(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text.substr(at).starts_with(kEveryElement)) return at;
    const char quote = text[at];
    if ((quote != '\'' && quote != '"') || at == 0) continue;
    const std::size_t before = text.find_last_not_of(" \t\r\n", at - 1);
    if (before == std::string_view::npos || text[before] != '[') continue;
    for (++at; at < text.size() && text[at] != quote;) at += text[at] == '\\' ? 2 : 1;
  }
  return text.size();
}

std::optional<int64_t> whole_number(const JsonValue& value) {
  const auto number = truncated_integer(value);
  return number && compare_json(JsonValue::integer(*number), value) == 0 ? number : std::nullopt;
}

// True for -1, false for 1.
Result<bool> is_backward(const JsonValue& direction, std::string_view problem) {
  const int64_t number = whole_number(direction).value_or(0);
  if (number != 1 && number != -1) return Status::invalid_argument(std::string(problem));
  return number == -1;
}

bool has_member(const JsonValue& value, bool (*is_wanted)(std::string_view)) {
  return value.is_object() && std::ranges::any_of(value.as_object(), [&](const auto& member) {
           return is_wanted(member.name);
         });
}

Result<JsonValue::Array> each_of(const JsonValue& modifiers) {
  const JsonValue* const each = modifiers.find("$each");
  if (each == nullptr) return Status::invalid_argument("$position, $slice and $sort need $each");
  if (!each->is_array()) return Status::invalid_argument("$each takes an array");
  return each->as_array();
}

Status read_push_sort(const JsonValue& sort, std::vector<ArrayPush::Order>* orders) {
  constexpr std::string_view kProblem = "$sort takes 1, -1, or up to 16 fields with 1 or -1";
  if (!sort.is_object() || sort.as_object().empty() ||
      sort.as_object().size() > kMaximumPushSortFields) {
    ASHLAR_TRY_ASSIGN(orders->emplace_back().descending, is_backward(sort, kProblem));
    return {};
  }
  for (const auto& [field, direction] : sort.as_object()) {
    ArrayPush::Order& order = orders->emplace_back();
    ASHLAR_TRY_ASSIGN(order.field, parse_field(field));
    ASHLAR_TRY_ASSIGN(order.descending, is_backward(direction, kProblem));
  }
  return {};
}

Status read_push_modifier(const std::string& name, const JsonValue& value, ArrayPush* push) {
  if (!is_push_modifier(name)) return Status::invalid_argument("unknown modifier " + name);
  if (name == "$each") return {};
  if (name == "$sort") return read_push_sort(value, &push->sort);
  const auto number = whole_number(value);
  if (!number) return Status::invalid_argument(name + " takes an integer");
  (name == "$slice" ? push->slice : push->position) = number;
  return {};
}

Status add_push(UpdatePath path, const JsonValue& operand, JsonUpdate* update) {
  if (!has_member(operand, is_push_modifier)) {
    update->append(std::move(path), operand);
    return {};
  }
  ArrayPush push;
  ASHLAR_TRY_ASSIGN(push.elements, each_of(operand));
  for (const auto& [name, value] : operand.as_object()) {
    ASHLAR_TRY(read_push_modifier(name, value, &push));
  }
  update->push(std::move(path), std::move(push));
  return {};
}

Status add_add_to_set(UpdatePath path, const JsonValue& operand, JsonUpdate* update) {
  JsonValue::Array elements(1, operand);
  JsonValue::Array unless;
  if (has_member(operand, is_push_modifier)) {
    const JsonValue* const listed = operand.find("$unless");
    const bool has_list = listed != nullptr && listed->is_array();
    if (has_list) unless = listed->as_array();
    if (operand.as_object().size() != (has_list ? 2 : 1) || operand.find("$each") == nullptr)
      return Status::invalid_argument("its modifiers are $each and $unless, each with a list");
    ASHLAR_TRY_ASSIGN(elements, each_of(operand));
  }
  update->add_to_set(std::move(path), std::move(elements), std::move(unless));
  return {};
}

ElementTest equals_any_of(JsonValue::Array values) {
  const FilterNodePtr list =
      make_comparison(FilterOperator::kIn, SingularPath(), JsonValue::array(std::move(values)));
  return {[list](const JsonValue& element) { return matches(*list, element, PathRoot::kElement); },
          filter_size(*list).conditions};
}

bool tests_value(std::string_view name) {
  return is_operator_name(name) && name != "$and" && name != "$or" && name != "$nor";
}

Result<FilterNodePtr> read_value_filter(const JsonValue& operators) {
  return read_json_filter(JsonValue::object({{"$", operators}}));
}

// Operators test the element as they would a field. Any other object is a filter on objects.
Result<ElementTest> read_pull_condition(const JsonValue& condition) {
  if (!condition.is_object()) return equals_any_of(JsonValue::Array(1, condition));
  const bool is_of_value = has_member(condition, tests_value);
  ASHLAR_TRY_ASSIGN(const FilterNodePtr filter,
                    is_of_value ? read_value_filter(condition) : read_json_filter(condition));
  ASHLAR_TRY(refuse_key_condition(*filter, "$pull"));
  const FilterSize size = filter_size(*filter);
  const auto is_match = [filter, is_of_value](const JsonValue& element) {
    return (is_of_value || element.is_object()) && matches(*filter, element);
  };
  return ElementTest{is_match, size.conditions, size.pattern_width};
}

Status add_pull(UpdatePath path, const JsonValue& operand, JsonUpdate* update) {
  ASHLAR_TRY_ASSIGN(ElementTest test, read_pull_condition(operand));
  update->pull(std::move(path), std::move(test));
  return {};
}

Status add_pull_all(UpdatePath path, const JsonValue& operand, JsonUpdate* update) {
  if (!operand.is_array()) return Status::invalid_argument("it takes an array");
  update->pull(std::move(path), equals_any_of(operand.as_array()));
  return {};
}

Status add_pop(UpdatePath path, const JsonValue& operand, JsonUpdate* update) {
  ASHLAR_TRY_ASSIGN(const bool first,
                    is_backward(operand, "it takes 1 for the last element or -1 for the first"));
  update->pop(std::move(path), first);
  return {};
}

Status add_rename(UpdatePath path, const JsonValue& operand, JsonUpdate* update) {
  if (!operand.is_string() || is_operator_name(operand.as_text())) {
    return Status::invalid_argument("it takes the new field as a string");
  }
  ASHLAR_TRY_ASSIGN(UpdatePath to, parse_update_path(operand.as_text(), parse_field));
  if (path.parts.size() > 1 || to.parts.size() > 1) {
    return Status::invalid_argument("a rename cannot reach into an array");
  }
  if (paths_overlap(path.parts.front(), to.parts.front())) {
    return Status::invalid_argument("the two fields are the same, or one is inside the other");
  }
  update->rename(std::move(path.parts.front()), std::move(to.parts.front()));
  return {};
}

Status add_unset(UpdatePath path, const JsonValue& /*operand*/, JsonUpdate* update) {
  update->unset(std::move(path));
  return {};
}

using ValueOperation = JsonUpdate& (JsonUpdate::*)(UpdatePath, JsonValue);

template <ValueOperation kOperation>
Status add_with_value(UpdatePath path, const JsonValue& operand, JsonUpdate* update) {
  (update->*kOperation)(std::move(path), operand);
  return {};
}

template <ValueOperation kOperation>
Status add_with_number(UpdatePath path, const JsonValue& operand, JsonUpdate* update) {
  if (!operand.is_number()) return Status::invalid_argument("the amount is not a number");
  return add_with_value<kOperation>(std::move(path), operand, update);
}

struct UpdateOperator {
  std::string_view name;
  Status (*add)(UpdatePath path, const JsonValue& operand, JsonUpdate* update);
};
constexpr UpdateOperator kUpdateOperators[] = {
    {"$set", add_with_value<&JsonUpdate::set>},
    {"$setOnInsert", add_with_value<&JsonUpdate::set_on_insert>},
    {"$unset", add_unset},
    {"$inc", add_with_number<&JsonUpdate::increment>},
    {"$mul", add_with_number<&JsonUpdate::multiply>},
    {"$min", add_with_value<&JsonUpdate::minimum>},
    {"$max", add_with_value<&JsonUpdate::maximum>},
    {"$rename", add_rename},
    {"$push", add_push},
    {"$addToSet", add_add_to_set},
    {"$pull", add_pull},
    {"$pullAll", add_pull_all},
    {"$pop", add_pop},
};

const UpdateOperator* find_update_operator(std::string_view name) {
  const auto* const found = std::ranges::find(kUpdateOperators, name, &UpdateOperator::name);
  return found == std::end(kUpdateOperators) ? nullptr : found;
}

}  // namespace

Result<UpdatePath> parse_update_path(std::string_view text,
                                     Result<SingularPath> (*parse_part)(std::string_view)) {
  UpdatePath path;
  std::size_t end = find_every_element(text);
  ASHLAR_TRY_ASSIGN(path.parts.emplace_back(), parse_part(text.substr(0, end)));
  for (std::string_view rest = text; end < rest.size();) {
    rest.remove_prefix(end + kEveryElement.size());
    end = find_every_element(rest);
    const std::string_view part = rest.substr(0, end);
    const bool is_dotted = part.starts_with('.') && !part.starts_with(".$");
    if (!is_dotted && !part.empty() && !part.starts_with('[')) {
      return Status::invalid_argument("field \"" + std::string(text) +
                                      "\": a name or position must follow the positional $[]");
    }
    if (path.parts.size() > kMaximumJsonDepth) {
      return Status::invalid_argument("a field has more $[] than any document has levels");
    }
    ASHLAR_TRY_ASSIGN(path.parts.emplace_back(), parse_part(is_dotted ? std::string(part.substr(1))
                                                                      : "$" + std::string(part)));
  }
  return path;
}

bool is_update_operator(std::string_view name) {
  return find_update_operator(name) != nullptr;
}

bool is_push_modifier(std::string_view name) {
  return name == "$each" || name == "$position" || name == "$slice" || name == "$sort";
}

Status add_update_operation(std::string_view name, UpdatePath path, const JsonValue& operand,
                            JsonUpdate* update) {
  const UpdateOperator* const found = find_update_operator(name);
  ASHLAR_CHECK(found != nullptr);
  return found->add(std::move(path), operand, update);
}

bool paths_overlap(const SingularPath& a, const SingularPath& b) {
  const auto [one, other] =
      std::ranges::mismatch(a.steps(), b.steps(), {}, &PathStep::name, &PathStep::name);
  return one == a.steps().end() || other == b.steps().end();
}

}  // namespace ashlar
