// The values that a path means in a document when arrays on the way stand for their elements.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "document/json_path.h"
#include "document/json_value.h"

namespace ashlar {

// Where a document starts: elements that are arrays themselves are not looked through, as the
// arrays within arrays are not on the way of a path.
enum class PathRoot : unsigned char { kDocument, kElement };

namespace path_values_internal {

// An object in an array can be reached both by its position and through its member of that name.
// Each such fork doubles the work, so after this many on one route only the position counts.
inline constexpr int kMaximumForks = 8;

inline const JsonValue* element_at(const JsonValue& value, int64_t index) {
  if (!value.is_array()) return nullptr;
  const auto size = static_cast<int64_t>(value.as_array().size());
  if (index < 0) index += size;
  if (index < 0 || index >= size) return nullptr;
  return &value.as_array()[static_cast<std::size_t>(index)];
}

// Calls visitor(value, by_position) for each value on a path. `value` is null if it is missing;
// `by_position` is true if the last step selected it by its position in an array. The functions
// return true if the visitor asked to stop.
template <typename Visitor>
class Walk {
 public:
  Walk(const SingularPath& path, Visitor& visitor) : steps_(path.steps()), visitor_(visitor) {}

  bool from_root(const JsonValue& document, PathRoot root) {
    if (steps_.empty()) return report(&document, false);
    if (root == PathRoot::kElement) return into_child(document, 0, 0);
    if (from(document, 0, 0)) return true;
    // A document that is itself an array lacks the fields that its elements lack.
    return document.is_array() && report_missing_if_none();
  }

  bool report_missing_if_none() { return !has_reported_ && report(nullptr, false); }

 private:
  bool report(const JsonValue* value, bool by_position) {
    has_reported_ = true;
    return visitor_(value, by_position);
  }

  bool from(const JsonValue& value, std::size_t at, int forks) {
    if (at == steps_.size()) return report(&value, false);
    if (value.is_array() && !steps_[at].is_from_end()) return through_array(value, at, forks);
    return into_child(value, at, forks);
  }

  bool into_child(const JsonValue& value, std::size_t at, int forks) {
    const PathStep& step = steps_[at];
    const bool is_element = step.is_from_end() || (step.is_index && value.is_array());
    const JsonValue* const child =
        is_element ? element_at(value, step.index) : value.find(step.name);
    return child != nullptr ? from(*child, at + 1, forks) : report(nullptr, false);
  }

  bool through_array(const JsonValue& array, std::size_t at, int forks) {
    const PathStep& step = steps_[at];
    const JsonValue* const selected = step.is_index ? element_at(array, step.index) : nullptr;
    if (selected != nullptr && selected->find(step.name) != nullptr) ++forks;
    for (const JsonValue& element : array.as_array()) {
      if (!element.is_object()) continue;
      if (selected != nullptr && element.find(step.name) == nullptr) continue;
      if (&element == selected && forks > kMaximumForks) continue;
      if (into_child(element, at, forks)) return true;
    }
    if (selected == nullptr) return false;
    if (at + 1 == steps_.size()) return report(selected, true);
    if (!selected->is_object() && !selected->is_array() && !steps_[at + 1].is_from_end()) {
      return false;
    }
    return from(*selected, at + 1, forks);
  }

  const std::vector<PathStep>& steps_;
  Visitor& visitor_;
  bool has_reported_ = false;
};

template <typename Visitor>
bool visit_elements(const JsonValue* value, Visitor& visitor) {
  if (value == nullptr || !value->is_array()) return false;
  for (const JsonValue& element : value->as_array()) {
    if (visitor(&element)) return true;
  }
  return false;
}

}  // namespace path_values_internal

// Calls visitor(const JsonValue*) for each value that the path means; null stands for a missing
// one. A visitor that returns true ends the visit, and true is returned.
//
// A name finds the member of an object; in an array, the members of those elements that are objects
// (not of elements of elements). A position works like a name, and also finds the element of an
// array. Where a step finds nothing, that counts as one missing value, with two exceptions in
// arrays: elements that are not objects are skipped, and so are objects without the member if the
// position exists. If that leaves nothing at all, there is one missing value: the visitor is called
// at least once.
template <typename Visitor>
bool visit_path_values(const JsonValue& document, const SingularPath& path, Visitor&& visitor,
                       PathRoot root = PathRoot::kDocument) {
  const auto each = [&](const JsonValue* value, bool /*by_position*/) { return visitor(value); };
  path_values_internal::Walk walk(path, each);
  return walk.from_root(document, root) || walk.report_missing_if_none();
}

// What an index holds: the values of visit_path_values(), each array followed by its elements.
// This includes every value of visit_compared_values().
template <typename Visitor>
bool visit_indexed_values(const JsonValue& document, const SingularPath& path, Visitor&& visitor) {
  return visit_path_values(document, path, [&](const JsonValue* value) {
    return visitor(value) || path_values_internal::visit_elements(value, visitor);
  });
}

// What comparisons look at. As in MongoDB, it differs from visit_indexed_values() in two ways:
//
// - An array selected by position, or as the element itself (an empty path from
//   PathRoot::kElement), is not followed by its elements.
// - A path that ends in an array without objects (items.sku in {"items": []}) has no value, not
//   even a missing one: the visitor is not called. See may_have_no_value().
template <typename Visitor>
bool visit_compared_values(const JsonValue& document, const SingularPath& path, Visitor&& visitor,
                           PathRoot root = PathRoot::kDocument) {
  const bool expand = !(path.steps().empty() && root == PathRoot::kElement);
  const auto each = [&](const JsonValue* value, bool by_position) {
    return visitor(value) ||
           (expand && !by_position && path_values_internal::visit_elements(value, visitor));
  };
  return path_values_internal::Walk(path, each).from_root(document, root);
}

// Whether visit_compared_values() can find nothing on this path. An index holds null for such a
// document, although it does not match "= null".
inline bool may_have_no_value(const std::vector<PathStep>& steps) {
  return steps.size() > 1;
}

}  // namespace ashlar
