#include "query/projection.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "document/json_text.h"
#include "document/json_walker.h"

namespace ashlar {
namespace {

// What is left of a path at some place in a document.
struct Rest {
  const std::vector<PathStep>* steps;
  std::size_t at;

  bool is_empty() const { return at == steps->size(); }
  const PathStep& front() const { return (*steps)[at]; }
  Rest behind() const { return {steps, at + 1}; }
};
using Rests = std::vector<Rest>;

bool any_ends(const Rests& rests) {
  for (const Rest& rest : rests) {
    if (rest.is_empty()) return true;
  }
  return false;
}

// The paths that go on into a member, or an element.
Rests into_member(const Rests& rests, const std::string& name) {
  Rests inner;
  for (const Rest& rest : rests) {
    if (!rest.front().is_from_end() && rest.front().name == name) inner.push_back(rest.behind());
  }
  return inner;
}

// Whether the step selects members of the array's objects rather than one of its elements.
bool is_name_in(const PathStep& step, const JsonValue::Array& elements) {
  if (!step.is_position()) return !step.is_index;
  return std::any_of(elements.begin(), elements.end(),
                     [&](const JsonValue& element) { return element.find(step.name) != nullptr; });
}

Rests into_element(const Rests& by_index, std::size_t index, std::size_t size) {
  Rests inner;
  for (const Rest& rest : by_index) {
    const PathStep& step = rest.front();
    const int64_t wanted = step.index < 0 ? step.index + static_cast<int64_t>(size) : step.index;
    if (wanted == static_cast<int64_t>(index)) inner.push_back(rest.behind());
  }
  return inner;
}

using Part = std::optional<JsonValue> (*)(const JsonValue& value, const Rests& rests);

// The value with `part` of each member or element; those of which nothing is left are left out.
JsonValue map_parts(const JsonValue& value, const Rests& rests, Part part) {
  if (value.is_object()) {
    JsonValue::Object members;
    for (const auto& [name, member] : value.as_object()) {
      if (auto kept = part(member, into_member(rests, name))) {
        members.push_back({name, std::move(*kept)});
      }
    }
    return JsonValue::object(std::move(members));
  }
  JsonValue::Array elements;
  const auto& all = value.as_array();
  Rests by_name;
  Rests by_index;
  for (const Rest& rest : rests)
    (is_name_in(rest.front(), all) ? by_name : by_index).push_back(rest);
  for (std::size_t index = 0; index < all.size(); ++index) {
    Rests inner = into_element(by_index, index, all.size());
    for (const Rest& rest : by_name) {
      // In a nested array, digits could be taken for a position again.
      const bool enters =
          all[index].is_object() || (all[index].is_array() && !rest.front().is_index);
      if (enters) inner.push_back(rest);
    }
    if (auto kept = part(all[index], inner)) elements.push_back(std::move(*kept));
  }
  return JsonValue::array(std::move(elements));
}

std::optional<JsonValue> keep(const JsonValue& value, const Rests& rests) {
  if (rests.empty()) return std::nullopt;
  if (any_ends(rests)) return value;
  if (!value.is_object() && !value.is_array()) return std::nullopt;
  return map_parts(value, rests, keep);
}

std::optional<JsonValue> leave_out(const JsonValue& value, const Rests& rests) {
  if (any_ends(rests)) return std::nullopt;
  if (rests.empty() || (!value.is_object() && !value.is_array())) return value;
  return map_parts(value, rests, leave_out);
}

class MemberCopier : public JsonWalker {
 public:
  using JsonWalker::JsonWalker;

  bool copy(const Projection& projection, std::string* out) {
    const auto copy_member = [&](std::string_view name) {
      const char* const start = position();
      if (!pass_value(1)) return false;
      const bool is_named = std::ranges::any_of(
          projection.paths, [&](const SingularPath& path) { return path.steps()[0].name == name; });
      if (is_named != (projection.kind == Projection::Kind::kFields)) return true;
      out->append(out->size() > 1 ? ",\"" : "\"").append(name).append("\":");
      const std::string_view value(start, position());
      // Only these are written otherwise than they are stored.
      if (value.front() != '[' && value.front() != '{' && value.find('\\') == value.npos) {
        out->append(value);
      } else {
        append_json(JsonValue::unparsed(value), out);
      }
      return true;
    };
    out->assign("{");
    if (!walk_object(0, copy_member)) return false;
    out->push_back('}');
    return true;
  }
};

}  // namespace

bool project_by_copying(std::string_view text, const Projection& projection, std::string* out) {
  const auto is_name = [](const SingularPath& path) {
    return path.steps().size() == 1 && !path.steps().front().is_from_end();
  };
  return std::ranges::all_of(projection.paths, is_name) && MemberCopier(text).copy(projection, out);
}

JsonValue project(const JsonValue& document, const Projection& projection) {
  Rests rests;
  for (const SingularPath& path : projection.paths) rests.push_back({&path.steps(), 0});
  auto part = projection.kind == Projection::Kind::kFields ? keep(document, rests)
                                                           : leave_out(document, rests);
  return part ? std::move(*part) : JsonValue::object();
}

}  // namespace ashlar
