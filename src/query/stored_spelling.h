// Gives a value that was decoded from an index entry the form that it has in its document.
#pragma once

#include "document/json_order.h"
#include "document/json_path.h"
#include "document/json_value.h"
#include "filter/path_values.h"

namespace ashlar {

// Entries keep neither the digits of a number, nor the order of an object's members, nor the form
// of a time.
inline bool may_be_spelled_otherwise(const JsonValue& value) {
  return value.is_number() || value.is_object() || has_time(value);
}

// Replaces *value by the equal value at `path` of the document, if there is one.
inline void take_spelling(const JsonValue& document, const SingularPath& path, JsonValue* value) {
  visit_indexed_values(document, path, [&](const JsonValue* stored) {
    if (stored == nullptr || compare_json(*stored, *value) != 0) return false;
    *value = *stored;
    return true;
  });
}

}  // namespace ashlar
