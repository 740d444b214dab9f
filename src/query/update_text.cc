#include "query/update_text.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/try.h"
#include "document/json_text.h"
#include "filter/operands.h"
#include "filter/path_text.h"
#include "filter/pattern.h"
#include "query/update_operators.h"

namespace ashlar {
namespace {

constexpr std::string_view kSequence = "$sequence";
// MongoDB's other update operators.
constexpr std::string_view kUnsupportedOperators[] = {"$bit", "$currentDate"};

bool is_operator(const JsonValue::Member& member) {
  return member.name.starts_with('$');
}

// {"n": {"$inc": 1}} is a misplaced operator, which a merge would store as data.
Status check_merge_patch(const JsonValue& patch) {
  if (!patch.is_object()) return {};
  for (const auto& [name, value] : patch.as_object()) {
    if (is_update_operator(name) || is_push_modifier(name) ||
        std::ranges::find(kUnsupportedOperators, name) != std::end(kUnsupportedOperators)) {
      return Status::invalid_argument("update: operator " + name +
                                      " inside a merge patch; use $set to store it as data");
    }
    ASHLAR_TRY(check_merge_patch(value));
  }
  return {};
}

Status add_field(const std::string& name, const std::string& field, const JsonValue& operand,
                 JsonUpdate* update) {
  const auto error = [&](std::string_view what) {
    return Status::invalid_argument("update: " + name + " of \"" + field +
                                    "\": " + std::string(what));
  };
  if (is_operator_name(field)) {
    return error("a field that starts with $ is written as $['$name']");
  }
  ASHLAR_TRY_ASSIGN(UpdatePath path, parse_update_path(field, parse_field));
  const Status added = add_update_operation(name, std::move(path), operand, update);
  return added.ok() ? Status() : error(added.message());
}

Status add_operator(const std::string& name, const JsonValue& operands, JsonUpdate* update) {
  if (!is_update_operator(name))
    return Status::invalid_argument("update: unknown operator " + name);
  if (!operands.is_object()) {
    return Status::invalid_argument("update: " + name + " takes an object of fields");
  }
  for (const auto& [field, value] : operands.as_object()) {
    ASHLAR_TRY(add_field(name, field, value, update));
  }
  return {};
}

Status add_changes(JsonValue changes, JsonUpdate* update) {
  if (!changes.is_object()) return Status::invalid_argument("update: not an object");
  const auto& members = changes.as_object();
  if (std::none_of(members.begin(), members.end(), is_operator))
    return add_merge_patch(std::move(changes), update);
  const auto field = std::find_if_not(members.begin(), members.end(), is_operator);
  if (field != members.end()) {
    return Status::invalid_argument("update: field \"" + field->name +
                                    "\" beside operators; it goes into $set");
  }
  for (const auto& [name, operands] : members) ASHLAR_TRY(add_operator(name, operands, update));
  return {};
}

}  // namespace

Status add_merge_patch(JsonValue patch, JsonUpdate* update) {
  if (!patch.is_object())
    return Status::invalid_argument("a merge patch must be an object; set replaces a whole value");
  ASHLAR_TRY(check_merge_patch(patch));
  update->merge(std::move(patch));
  return {};
}

Status add_update_text(std::string_view text, JsonUpdate* update) {
  auto parsed = parse_json(text);
  if (!parsed.ok()) {
    return Status::invalid_argument("update: " + std::string(parsed.status().message()));
  }
  JsonValue* const sequence = parsed->find(kSequence);
  if (sequence == nullptr) return add_changes(std::move(*parsed), update);
  if (!sequence->is_array() || parsed->as_object().size() != 1) {
    return Status::invalid_argument("update: $sequence stands alone and takes an array of updates");
  }
  for (JsonValue& step : sequence->as_array()) ASHLAR_TRY(add_changes(std::move(step), update));
  return {};
}

Result<JsonUpdate> parse_update(std::string_view text) {
  PatternBudget budget;  // NOLINT(misc-const-correctness): compiling patterns changes it
  JsonUpdate update;
  Status added = add_update_text(text, &update);
  ASHLAR_TRY(budget.status());
  if (!added.ok()) return added;
  return update;
}

}  // namespace ashlar
