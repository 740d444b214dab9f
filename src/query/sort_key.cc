#include "query/sort_key.h"

#include <utility>

#include "document/json_order.h"
#include "filter/path_values.h"

namespace ashlar {

void append_sort_key(const QuerySpec& spec, std::string_view key, const JsonValue& document,
                     std::string* out) {
  static const JsonValue& null = *new JsonValue;  // static objects may still query
  for (const SortPath& field : spec.sort) {
    if (spec.is_order_of_ties(field)) {
      append_order_key(null, false, out);  // as in the tokens and shards of release 0.6.0
      continue;
    }
    if (field.is_key) {
      append_text_order_key(
          spec.collation != nullptr ? spec.collation->sort_key(key) : std::string(key),
          field.descending, out);
      continue;
    }
    const JsonValue* first = nullptr;
    JsonValue collated;  // *first, if that is the sort key of a string
    const auto is_first = [&](const JsonValue& value) {
      return first == nullptr || (field.descending ? compare_json(*first, value, spec.times)
                                                   : compare_json(value, *first, spec.times)) < 0;
    };
    const auto consider = [&](const JsonValue& value) {
      if (spec.collation == nullptr || !value.is_string()) {
        if (is_first(value)) first = &value;
        return;
      }
      JsonValue place = JsonValue::string(spec.collation->sort_key(value.as_text(), spec.times));
      if (!is_first(place)) return;
      collated = std::move(place);
      first = &collated;
    };
    visit_path_values(document, field.path, [&](const JsonValue* found) {
      if (found != nullptr && found->is_array() && !found->as_array().empty()) {
        for (const JsonValue& element : found->as_array()) consider(element);
      } else {
        consider(found != nullptr ? *found : null);
      }
      return false;
    });
    append_order_key(*first, field.descending, out, spec.times);
  }
}

}  // namespace ashlar
