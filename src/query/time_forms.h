// Recognises times in text. Two of them compare as times only if they have the same form.
#pragma once

#include <string>
#include <string_view>

#include "filter/filter_node.h"

namespace ashlar {

// Whether any part of the text looks like a date with a time of day. Cheaper than parsing.
bool may_hold_time(std::string_view text);
// Whether all times in the JSON text have the separator and zone in `form`. The first time fills
// in an empty `form`. Cheaper than parsing.
bool has_only_time_form(std::string_view text, std::string* form);

// What is done with a time. A sort tolerates other spellings of its offset and fraction.
enum class TimeUse : unsigned char { kSort, kRange, kEquality };

// Matches the documents with a time at `path` that does not compare rightly with `time`. Null if
// `time` is no date with a time of day.
FilterNodePtr make_other_time_form(const SingularPath& path, const JsonValue& time, TimeUse use);

}  // namespace ashlar
