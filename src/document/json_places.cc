#include "document/json_places.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/try.h"
#include "document/json_text.h"

namespace ashlar {
namespace {

std::string_view kind_name(const JsonValue& value) {
  if (value.is_null()) return "null";
  if (value.is_number()) return "a number";
  if (value.is_string()) return "a string";
  if (value.is_array()) return "an array";
  return value.is_object() ? "an object" : "a boolean";
}

// A place in an array: that of an element, or right after the last one.
Result<std::size_t> position_in(const JsonValue::Array& elements, int64_t index) {
  const auto size = static_cast<int64_t>(elements.size());
  const int64_t position = index < 0 ? index + size : index;
  if (position >= 0 && position <= size) return static_cast<std::size_t>(position);
  return Status::invalid_argument("index " + std::to_string(index) + " of an array of " +
                                  std::to_string(size));
}

// One step down from an object or array. A new value is null, and `*made` is set. A value that was
// made on the way is an object if a name leads on.
Result<JsonValue*> reach_step(JsonValue* value, const PathStep& step, bool* made) {
  if (step.is_index_in(*value)) {
    if (*made) return Status::invalid_argument("there is no array yet");
    if (!value->is_array()) return wrong_kind(*value, "an array");
    JsonValue::Array& elements = value->as_array();
    ASHLAR_TRY_ASSIGN(const std::size_t position, position_in(elements, step.index));
    *made = position == elements.size();
    if (*made) elements.emplace_back();
    return &elements[position];
  }
  if (*made) *value = JsonValue::object();
  if (!value->is_object()) return wrong_kind(*value, "an object");
  JsonValue* member = value->find(step.name);
  *made = member == nullptr;
  if (*made) member = &value->as_object().emplace_back(JsonValue::Member{step.name, {}}).value;
  return member;
}

void remove_child(JsonValue* value, const PathStep& step) {
  if (!step.is_index_in(*value) && value->is_object()) {
    std::erase_if(value->as_object(),
                  [&](const JsonValue::Member& member) { return member.name == step.name; });
  } else if (step.is_index && value->is_array()) {
    JsonValue::Array& elements = value->as_array();
    const auto size = static_cast<int64_t>(elements.size());
    const int64_t position = step.index < 0 ? step.index + size : step.index;
    if (position < 0 || position >= size) return;
    if (step.is_dotted) {
      elements[static_cast<std::size_t>(position)] = JsonValue();  // as MongoDB's $unset does
    } else {
      elements.erase(elements.begin() + position);
    }
  }
}

Status check_outside_arrays(const JsonValue& document, const SingularPath& path) {
  const JsonValue* value = &document;
  for (auto step = path.steps().begin(); step != path.steps().end() && value != nullptr; ++step) {
    if (value->is_array()) return Status::invalid_argument("a rename cannot reach into an array");
    value = find_child(*value, *step);
  }
  return {};
}

}  // namespace

Status wrong_kind(const JsonValue& value, std::string_view wanted) {
  return Status::invalid_argument("there is " + std::string(kind_name(value)) + ", not " +
                                  std::string(wanted));
}

int depth_of(const JsonValue& value) {
  int deepest = 0;
  if (value.is_array()) {
    for (const JsonValue& element : value.as_array()) {
      deepest = std::max(deepest, depth_of(element));
    }
  } else if (value.is_object()) {
    for (const auto& member : value.as_object()) {
      deepest = std::max(deepest, depth_of(member.value));
    }
  } else {
    return 0;
  }
  return deepest + 1;
}

Result<JsonValue*> reach(JsonValue* document, const SingularPath& path, bool* made) {
  *made = false;
  JsonValue* value = document;
  for (const PathStep& step : path.steps()) {
    ASHLAR_TRY_ASSIGN(value, reach_step(value, step, made));
  }
  return value;
}

Result<JsonValue*> find_existing(JsonValue* document, const SingularPath& path) {
  const JsonValue* value = document;
  for (auto step = path.steps().begin(); step != path.steps().end() && value != nullptr; ++step) {
    const bool is_index = step->is_index_in(*value);
    if (is_index ? !value->is_array() : !value->is_object()) {
      return wrong_kind(*value, is_index ? "an array" : "an object");
    }
    value = find_child(*value, *step);
  }
  return const_cast<JsonValue*>(value);
}

Status move_member(JsonValue* document, const SingularPath& from, const SingularPath& to) {
  ASHLAR_TRY_ASSIGN(JsonValue* const source, find_existing(document, from));
  if (source == nullptr) return {};
  ASHLAR_TRY(check_outside_arrays(*document, from));
  ASHLAR_TRY(check_outside_arrays(*document, to));
  if (static_cast<int>(to.steps().size()) + depth_of(*source) > kMaximumJsonDepth) {
    return Status::too_large("the document would be nested deeper than " +
                             std::to_string(kMaximumJsonDepth));
  }
  JsonValue value = std::move(*source);
  ASHLAR_TRY(remove_value(document, from));
  bool made = false;
  ASHLAR_TRY_ASSIGN(JsonValue* const target, reach(document, to, &made));
  *target = std::move(value);
  return {};
}

Status remove_value(JsonValue* document, const SingularPath& path) {
  if (path.steps().empty()) {
    return Status::invalid_argument("the whole document cannot be removed from itself");
  }
  const auto last = std::prev(path.steps().end());
  const JsonValue* parent = document;
  for (auto step = path.steps().begin(); step != last && parent != nullptr; ++step) {
    parent = find_child(*parent, *step);
  }
  if (parent != nullptr) remove_child(const_cast<JsonValue*>(parent), *last);
  return {};
}

}  // namespace ashlar
