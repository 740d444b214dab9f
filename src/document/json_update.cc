#include "document/json_update.h"

#include <algorithm>
#include <ranges>
#include <span>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "document/json_merge.h"
#include "document/json_order.h"
#include "document/json_places.h"
#include "document/json_text.h"
#include "document/update_arithmetic.h"
#include "document/utf8.h"

namespace ashlar {
namespace {

// For operations that compare each element several times.
constexpr std::size_t kStepsToOrderValue = 4;
constexpr std::size_t kMaximumShownMemberBytes = 100;

// A name with a dot is meant literally if the document has it, or has others like it, as a map of
// hosts does, and nothing at the start of that path.
Status refuse_paths(const JsonValue& patch, const JsonValue& document) {
  if (!patch.is_object()) return {};
  const auto start_of = [](std::string_view name) {
    return name.substr(0, name.find_first_of(".["));
  };
  const auto is_dotted = [&](const JsonValue::Member& member) {
    return start_of(member.name) != member.name;
  };
  // Each name takes a search, and a mistake shows in the first ones.
  for (const auto& member :
       patch.as_object() | std::views::filter(is_dotted) | std::views::take(16)) {
    const std::string& name = member.name;
    if (document.find(name) != nullptr) continue;
    const bool may_be_literal =
        member.value.is_null() || name.contains(' ') || name.ends_with('.') ||
        (document.is_object() && std::ranges::any_of(document.as_object(), is_dotted));
    if (may_be_literal && document.find(start_of(name)) == nullptr) continue;
    const std::string shown = utf8_or_printable(name.substr(0, kMaximumShownMemberBytes));
    return Status::invalid_argument(std::string(R"(a merge patch has no paths: write {"$set": {")")
                                        .append(shown)
                                        .append(R"(": ...}}. For a field of that name, set $[')")
                                        .append(shown)
                                        .append("'] there"));
  }
  return {};
}

struct Footprint {
  std::size_t values = 0;
  std::size_t text_bytes = 0;

  void add(const JsonValue& value) {
    ++values;
    text_bytes += value.is_string() ? value.as_text().size() : 0;
    text_bytes += value.is_number() ? value.spelling().size() : 0;
    if (value.is_array()) {
      for (const JsonValue& element : value.as_array()) add(element);
    } else if (value.is_object()) {
      for (const auto& member : value.as_object()) {
        text_bytes += member.name.size();
        add(member.value);
      }
    }
  }
};

std::size_t memory_of(std::span<const JsonValue> values) {
  Footprint footprint;
  for (const JsonValue& value : values) footprint.add(value);
  return footprint.values * sizeof(JsonValue) + footprint.text_bytes;
}

std::size_t memory_of(const JsonValue& value) {
  return memory_of(std::span(&value, 1));
}

std::string describe_path(const UpdatePath& path) {
  std::string text;
  for (const SingularPath& part : path.parts) {
    text += text.empty() ? part.to_string() : "[*]" + part.to_string().substr(1);
  }
  return text;
}

// The functions below return actions.

// Stores `value` where there is none, or where replaces(value, the current one).
template <typename Replaces>
auto store_if(JsonValue value, Replaces replaces) {
  return [value = std::move(value), replaces](JsonValue* root, const SingularPath& path) -> Status {
    bool made = false;
    ASHLAR_TRY_ASSIGN(JsonValue* const target, reach(root, path, &made));
    if (made || replaces(value, *target)) *target = value;
    return {};
  };
}

auto compute_with(JsonValue operand, decltype(&sum_for_update) compute) {
  return
      [operand = std::move(operand), compute](JsonValue* root, const SingularPath& path) -> Status {
        bool made = false;
        ASHLAR_TRY_ASSIGN(JsonValue* const target, reach(root, path, &made));
        if (made) *target = JsonValue::integer(0);
        if (!target->is_number()) return wrong_kind(*target, "a number");
        if (!operand.is_number()) return Status::invalid_argument("the amount is no number");
        ASHLAR_TRY_ASSIGN(*target, compute(*target, operand));
        return {};
      };
}

template <typename Edit>
auto grow_array(Edit edit) {
  return [edit = std::move(edit)](JsonValue* root, const SingularPath& path) -> Status {
    bool made = false;
    ASHLAR_TRY_ASSIGN(JsonValue* const target, reach(root, path, &made));
    if (made) *target = JsonValue::array();
    if (!target->is_array()) return wrong_kind(*target, "an array");
    edit(&target->as_array());
    return {};
  };
}

template <typename Edit>
auto shrink_array(Edit edit) {
  return [edit = std::move(edit)](JsonValue* root, const SingularPath& path) -> Status {
    ASHLAR_TRY_ASSIGN(JsonValue* const target, find_existing(root, path));
    if (target == nullptr) return {};
    if (!target->is_array()) return wrong_kind(*target, "an array");
    if (!target->as_array().empty()) edit(&target->as_array());
    return {};
  };
}

}  // namespace

// Applies operations to one document, within the limits.
class JsonUpdate::Run {
 public:
  Status apply(const Operation& operation, JsonValue* document) {
    const std::vector<SingularPath>& parts = operation.path.parts;
    std::size_t length = parts.size() - 1;
    for (const SingularPath& part : parts) length += part.steps().size();
    // What would be made on the way could not be walked otherwise.
    if (length > kMaximumJsonDepth) {
      return Status::too_large("a path of more than " + std::to_string(kMaximumJsonDepth) +
                               " steps");
    }
    ASHLAR_TRY(count_steps(operation, parts.front().find(*document)));
    if (parts.size() == 1) return operation.action(document, parts.front());
    bytes_per_copy_ = operation.operand_bytes;
    for (const PathStep& step : parts.back().steps()) {
      bytes_per_copy_ += sizeof(JsonValue::Member) + step.name.size();
    }
    return apply_to_elements(operation, 0, document);
  }

 private:
  Status count_steps(const Operation& operation, const JsonValue* examined) {
    const std::size_t per_value = operation.steps_per_value + operation.path.parts.size() - 1;
    if (per_value == 0 || examined == nullptr) return {};
    Footprint footprint;
    footprint.add(*examined);
    steps_ += per_value * footprint.values + operation.steps_per_string_byte * footprint.text_bytes;
    if (steps_ <= kMaximumSteps) return {};
    return Status::too_large("it may take more than " + std::to_string(kMaximumSteps) +
                             " steps on this document; make fewer changes at a time");
  }

  Status apply_to_elements(const Operation& operation, std::size_t part, JsonValue* root) {
    const std::vector<SingularPath>& parts = operation.path.parts;
    if (part + 1 == parts.size()) return operation.action(root, parts.back());
    ASHLAR_TRY_ASSIGN(JsonValue* const array, find_existing(root, parts[part]));
    if (array == nullptr) return Status::invalid_argument("there is no array for $[]");
    if (!array->is_array()) return wrong_kind(*array, "an array");
    if (part + 2 == parts.size()) copied_bytes_ += bytes_per_copy_ * array->as_array().size();
    if (copied_bytes_ > kMaximumCopiedBytes) {
      return Status::too_large("$[] would copy more than " +
                               std::to_string(kMaximumCopiedBytes >> 20U) + " MiB");
    }
    for (JsonValue& element : array->as_array()) {
      ASHLAR_TRY(apply_to_elements(operation, part + 1, &element));
    }
    return {};
  }

  std::size_t steps_ = 0;
  std::size_t copied_bytes_ = 0;
  std::size_t bytes_per_copy_ = 0;
};

JsonUpdate& JsonUpdate::add(Reads reads, Operation operation) {
  const SingularPath& first = operation.path.parts.front();
  if (reads == Reads::kWhole) {
    routes_.add_whole(first);
  } else if (reads == Reads::kTop || operation.path.parts.size() > 1) {
    routes_.add(first);
  } else {
    routes_.add_parents_of(first);
  }
  operations_.push_back(std::move(operation));
  return *this;
}

JsonUpdate& JsonUpdate::set(UpdatePath path, JsonValue value) {
  const std::size_t bytes = memory_of(value);
  const auto always = [](const JsonValue&, const JsonValue&) { return true; };
  return add(Reads::kNothing, {"set", std::move(path), store_if(std::move(value), always), bytes});
}

JsonUpdate& JsonUpdate::set_on_insert(UpdatePath path, JsonValue value) {
  set(std::move(path), std::move(value));
  operations_.back().only_on_insert = true;
  return *this;
}

JsonUpdate& JsonUpdate::unset(UpdatePath path) {
  const bool is_element = path.parts.size() > 1 && path.parts.back().steps().empty();
  if (is_element) return set(std::move(path), JsonValue());
  return add(Reads::kNothing, {"unset", std::move(path), remove_value});
}

JsonUpdate& JsonUpdate::increment(UpdatePath path, JsonValue amount) {
  const std::size_t bytes = memory_of(amount);
  return add(Reads::kTop, {"increment", std::move(path),
                           compute_with(std::move(amount), sum_for_update), bytes});
}

JsonUpdate& JsonUpdate::multiply(UpdatePath path, JsonValue factor) {
  const std::size_t bytes = memory_of(factor);
  return add(Reads::kTop, {"multiply", std::move(path),
                           compute_with(std::move(factor), product_for_update), bytes});
}

JsonUpdate& JsonUpdate::minimum(UpdatePath path, JsonValue value) {
  const std::size_t bytes = memory_of(value);
  return add(Reads::kWhole,
             {"min", std::move(path), store_if(std::move(value), comes_before), bytes, 1});
}

JsonUpdate& JsonUpdate::maximum(UpdatePath path, JsonValue value) {
  const std::size_t bytes = memory_of(value);
  const auto is_larger = [](const JsonValue& a, const JsonValue& b) { return comes_before(b, a); };
  return add(Reads::kWhole,
             {"max", std::move(path), store_if(std::move(value), is_larger), bytes, 1});
}

JsonUpdate& JsonUpdate::append(UpdatePath path, JsonValue value) {
  const std::size_t bytes = memory_of(value);
  auto edit = [value = std::move(value)](JsonValue::Array* array) { array->push_back(value); };
  return add(Reads::kTop, {"append", std::move(path), grow_array(std::move(edit)), bytes});
}

JsonUpdate& JsonUpdate::push(UpdatePath path, ArrayPush push) {
  const std::size_t bytes = memory_of(push.elements);
  const std::size_t steps = 1 + kStepsToOrderValue * push.sort.size();
  auto edit = [push = std::move(push)](JsonValue::Array* array) { push_elements(push, array); };
  return add(Reads::kTop, {"push", std::move(path), grow_array(std::move(edit)), bytes, steps});
}

JsonUpdate& JsonUpdate::add_to_set(UpdatePath path, JsonValue::Array elements,
                                   JsonValue::Array unless) {
  const std::size_t bytes = memory_of(elements);
  auto edit = [elements = std::move(elements), unless = std::move(unless)](
                  JsonValue::Array* array) { add_missing_elements(elements, unless, array); };
  return add(Reads::kTop, {"add to set", std::move(path), grow_array(std::move(edit)), bytes,
                           kStepsToOrderValue});
}

JsonUpdate& JsonUpdate::pull(UpdatePath path, ElementTest test) {
  auto edit = [matches = std::move(test.matches)](JsonValue::Array* array) {
    std::erase_if(*array, std::cref(matches));
  };
  return add(Reads::kTop, {"pull", std::move(path), shrink_array(std::move(edit)), 0,
                           test.steps_per_value, test.steps_per_string_byte});
}

JsonUpdate& JsonUpdate::pop(UpdatePath path, bool first) {
  const auto edit = [first](JsonValue::Array* array) {
    array->erase(first ? array->begin() : array->end() - 1);
  };
  return add(Reads::kTop, {"pop", std::move(path), shrink_array(edit), 0, 1});
}

JsonUpdate& JsonUpdate::rename(SingularPath from, SingularPath to) {
  routes_.add_parents_of(to);
  auto action = [to = std::move(to)](JsonValue* root, const SingularPath& path) {
    return move_member(root, path, to);
  };
  // Later operations may look into the value under its new name.
  return add(Reads::kWhole, {"rename", std::move(from), std::move(action), 0, 1});
}

JsonUpdate& JsonUpdate::merge(JsonValue patch) {
  routes_.add_patch(patch);
  auto action = [patch = std::move(patch)](JsonValue* root, const SingularPath&) {
    if (!root->is_object() && !root->is_null())
      return Status::invalid_argument("the value is not an object");
    ASHLAR_TRY(refuse_paths(patch, *root));
    merge_patch(patch, root);
    return Status();
  };
  return add(Reads::kTop, {"merge", SingularPath(), std::move(action)});
}

Status JsonUpdate::apply(JsonValue* document, bool is_insert) const {
  JsonValue changed = *document;
  Run run;
  for (const Operation& operation : operations_) {
    if (operation.only_on_insert && !is_insert) continue;
    const Status status = run.apply(operation, &changed);
    if (status.ok()) continue;
    return Status(status.code(),
                  "update: operation " + std::to_string(&operation - operations_.data() + 1) +
                      " (" + std::string(operation.name) + " " + describe_path(operation.path) +
                      "): " + std::string(status.message()));
  }
  if (depth_of(changed) > kMaximumJsonDepth) {
    return Status::too_large("update: the document would be nested deeper than " +
                             std::to_string(kMaximumJsonDepth));
  }
  *document = std::move(changed);
  return {};
}

}  // namespace ashlar
