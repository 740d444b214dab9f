#include "document/array_edits.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "document/json_order.h"

namespace ashlar {
namespace {

// The place `offset` elements after the start, or before the end if it is negative.
JsonValue::Array::iterator clamped_place(JsonValue::Array* array, int64_t offset) {
  const auto size = static_cast<int64_t>(array->size());
  return array->begin() + std::clamp<int64_t>(offset < 0 ? size + offset : offset, 0, size);
}

void sort_elements(const std::vector<ArrayPush::Order>& sort, JsonValue::Array* array) {
  const JsonValue null;
  std::vector<std::pair<std::string, std::size_t>> keys(array->size());
  for (std::size_t at = 0; at < keys.size(); ++at) {
    keys[at].second = at;
    for (const ArrayPush::Order& order : sort) {
      const JsonValue* const value = order.field.find((*array)[at]);
      append_order_key(value != nullptr ? *value : null, order.descending, &keys[at].first);
    }
  }
  std::sort(keys.begin(), keys.end());
  JsonValue::Array sorted;
  sorted.reserve(keys.size());
  for (const auto& [key, at] : keys) sorted.push_back(std::move((*array)[at]));
  *array = std::move(sorted);
}

}  // namespace

void push_elements(const ArrayPush& push, JsonValue::Array* array) {
  array->insert(clamped_place(array, push.position.value_or(INT64_MAX)), push.elements.begin(),
                push.elements.end());
  if (!push.sort.empty()) sort_elements(push.sort, array);
  if (!push.slice) return;
  const auto cut = clamped_place(array, *push.slice);
  *push.slice < 0 ? array->erase(array->begin(), cut) : array->erase(cut, array->end());
}

void add_missing_elements(const JsonValue::Array& elements, const JsonValue::Array& unless,
                          JsonValue::Array* array) {
  const auto is_less = [](const JsonValue* a, const JsonValue* b) { return comes_before(*a, *b); };
  std::set<const JsonValue*, decltype(is_less)> missing(is_less);
  for (const JsonValue& element : elements) missing.insert(&element);
  std::set<const JsonValue*, decltype(is_less)> obstacles(is_less);
  for (const JsonValue& element : unless) obstacles.insert(&element);
  for (const JsonValue& element : *array) {
    if (obstacles.contains(&element)) return;
    missing.erase(&element);
  }
  for (const JsonValue& element : elements) {
    if (missing.erase(&element) > 0) array->push_back(element);
  }
}

}  // namespace ashlar
