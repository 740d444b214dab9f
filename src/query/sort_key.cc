#include "query/sort_key.h"

#include "document/json_order.h"
#include "filter/path_values.h"

namespace ashlar {

void append_sort_key(const std::vector<SortPath>& sort, const JsonValue& document,
                     std::string* out) {
  static const JsonValue& null = *new JsonValue;  // static objects may still query
  for (const SortPath& field : sort) {
    const JsonValue* first = nullptr;
    const auto consider = [&](const JsonValue& value) {
      if (first == nullptr ||
          (field.descending ? compare_json(*first, value) : compare_json(value, *first)) < 0) {
        first = &value;
      }
    };
    visit_path_values(document, field.path, [&](const JsonValue* found) {
      if (found != nullptr && found->is_array() && !found->as_array().empty()) {
        for (const JsonValue& element : found->as_array()) consider(element);
      } else {
        consider(found != nullptr ? *found : null);
      }
      return false;
    });
    append_order_key(*first, field.descending, out);
  }
}

}  // namespace ashlar
