// The commonest filters in both syntaxes, read without a grammar.
#pragma once

#include <string_view>

#include "filter/filter_node.h"

namespace ashlar {

// Comparisons of fields with values, all of which must hold: age > 30 and address.city = "Rome", or
// {"age": {"$gt": 30}, "address.city": "Rome"}. Null if it is anything else, or wrong; then
// parse_text_filter() or parse_json_filter() is to read it, which read these to the same tree.
FilterNodePtr parse_simple_filter(std::string_view text);

}  // namespace ashlar
