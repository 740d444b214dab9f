// What documents are sorted by.
#pragma once

#include <string>
#include <string_view>

#include "document/json_value.h"
#include "query/query_spec.h"

namespace ashlar {

// Appends bytes that sort as the query asks for. Of several values of a field, or the elements of
// an array that has any, the smallest counts; descending, the largest. A missing one is null.
void append_sort_key(const QuerySpec& spec, std::string_view key, const JsonValue& document,
                     std::string* out);

}  // namespace ashlar
