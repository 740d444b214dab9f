// What $push and $addToSet do to an array.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "document/json_path.h"
#include "document/json_value.h"

namespace ashlar {

// Inserts elements, then sorts, then slices.
struct ArrayPush {
  struct Order {
    SingularPath field;  // empty: the element itself
    bool descending = false;
  };

  JsonValue::Array elements;
  std::optional<int64_t> position;  // negative: from the end; none: at the end
  std::vector<Order> sort;          // stable; a missing field counts as null
  std::optional<int64_t> slice;     // how many elements to keep; negative: the last ones
};

void push_elements(const ArrayPush& push, JsonValue::Array* array);

// Appends those of `elements` to which nothing in the array is equal, each once. It appends none if
// the array has one of `unless`.
void add_missing_elements(const JsonValue::Array& elements, const JsonValue::Array& unless,
                          JsonValue::Array* array);

}  // namespace ashlar
