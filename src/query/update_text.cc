#include "query/update_text.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/try.h"
#include "document/json_text.h"
#include "filter/operands.h"
#include "query/query_spec.h"

namespace ashlar {
namespace {

using AddChange = void (*)(SingularPath field, const JsonValue& value, JsonUpdate* update);

struct Operator {
  std::string_view name;
  AddChange add;
};
constexpr Operator kOperators[] = {
    {"$set", [](SingularPath field, const JsonValue& value,
                JsonUpdate* update) { update->set(std::move(field), value); }},
    {"$unset", [](SingularPath field, const JsonValue&,
                  JsonUpdate* update) { update->unset(std::move(field)); }},
    {"$inc", [](SingularPath field, const JsonValue& value,
                JsonUpdate* update) { update->increment(std::move(field), value); }},
    {"$push", [](SingularPath field, const JsonValue& value,
                 JsonUpdate* update) { update->append(std::move(field), value); }},
};

constexpr std::string_view kSequence = "$sequence";
constexpr std::string_view kPushModifiers[] = {"$each", "$position", "$slice", "$sort"};
// MongoDB's other update operators.
constexpr std::string_view kUnsupportedOperators[] = {
    "$addToSet", "$bit",  "$currentDate", "$max",    "$min",        "$mul",
    "$pop",      "$pull", "$pullAll",     "$rename", "$setOnInsert"};

bool is_operator(const JsonValue::Member& member) {
  return member.name.starts_with('$');
}

bool is_push_modifier(std::string_view name) {
  return std::ranges::find(kPushModifiers, name) != std::end(kPushModifiers);
}

const Operator* find_operator(std::string_view name) {
  const auto* const found = std::ranges::find(kOperators, name, &Operator::name);
  return found == std::end(kOperators) ? nullptr : found;
}

// {"n": {"$inc": 1}} is a misplaced operator, which a merge would store as data.
Status check_merge_patch(const JsonValue& patch) {
  if (!patch.is_object()) return {};
  for (const auto& [name, value] : patch.as_object()) {
    if (find_operator(name) != nullptr || is_push_modifier(name) ||
        std::ranges::find(kUnsupportedOperators, name) != std::end(kUnsupportedOperators)) {
      return Status::invalid_argument("update: operator " + name +
                                      " inside a merge patch; use $set to store it as data");
    }
    ASHLAR_TRY(check_merge_patch(value));
  }
  return {};
}

Status check_operand(std::string_view name, const std::string& field, const JsonValue& value) {
  const auto error = [&](const std::string& what) {
    return Status::invalid_argument("update: " + std::string(name) + " of \"" + field +
                                    "\": " + what);
  };
  if (is_operator_name(field)) {
    return error("a field that starts with $ is written as $['$name']");
  }
  if (name == "$inc" && !value.is_number()) return error("the amount is not a number");
  if (name != "$push" || !value.is_object()) return {};
  for (const JsonValue::Member& member : value.as_object()) {
    if (is_push_modifier(member.name)) return error(member.name + " is not supported");
  }
  return {};
}

Status add_operator(const std::string& name, const JsonValue& operands, JsonUpdate* update) {
  const Operator* const found = find_operator(name);
  if (found == nullptr) return Status::invalid_argument("update: unknown operator " + name);
  if (!operands.is_object()) {
    return Status::invalid_argument("update: " + name + " takes an object of fields");
  }
  for (const auto& [field, value] : operands.as_object()) {
    ASHLAR_TRY(check_operand(name, field, value));
    ASHLAR_TRY_ASSIGN(SingularPath path, parse_field(field));
    found->add(std::move(path), value, update);
  }
  return {};
}

Status add_changes(JsonValue changes, JsonUpdate* update) {
  if (!changes.is_object()) return Status::invalid_argument("update: not an object");
  const auto& members = changes.as_object();
  if (std::none_of(members.begin(), members.end(), is_operator)) {
    ASHLAR_TRY(check_merge_patch(changes));
    update->merge(std::move(changes));
    return {};
  }
  const auto field = std::find_if_not(members.begin(), members.end(), is_operator);
  if (field != members.end()) {
    return Status::invalid_argument("update: field \"" + field->name +
                                    "\" beside operators; it goes into $set");
  }
  for (const auto& [name, operands] : members) ASHLAR_TRY(add_operator(name, operands, update));
  return {};
}

}  // namespace

Result<JsonUpdate> parse_update(std::string_view text) {
  auto parsed = parse_json(text);
  if (!parsed.ok()) {
    return Status::invalid_argument("update: " + std::string(parsed.status().message()));
  }
  JsonUpdate update;
  JsonValue* const sequence = parsed->find(kSequence);
  if (sequence == nullptr) {
    ASHLAR_TRY(add_changes(std::move(*parsed), &update));
    return update;
  }
  if (!sequence->is_array() || parsed->as_object().size() != 1) {
    return Status::invalid_argument("update: $sequence stands alone and takes an array of updates");
  }
  for (JsonValue& step : sequence->as_array()) ASHLAR_TRY(add_changes(std::move(step), &update));
  return update;
}

}  // namespace ashlar
