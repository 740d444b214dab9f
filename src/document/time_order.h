// How strings that are times are ordered.
//
// A time is a date, a time of day and a zone: "2026-05-04T09:00:00+02:00". A space may replace the
// T, and the seconds and their fraction are optional. The zone is Z, UTC, +02, +0200 or +02:00; a
// space may precede it, and a name in brackets follow it. Letters may have either case.
//
// The standard form of a time is its instant in UTC with three decimals, followed by any further
// decimals without trailing zeros: "2026-05-04T07:00:00.000Z", "2026-05-04T07:00:00.123Z456". These
// texts sort as their instants do, and count as times themselves.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "document/json_value.h"

namespace ashlar {

enum class TimeOrder : unsigned char {
  kInstant,  // a time compares as its standard form does
  kText,     // every string compares by its bytes, as up to release 0.6.0
};

// A quick test that few other strings pass.
inline bool may_be_time(std::string_view text) {
  return text.size() >= std::size("2026-05-04T07:00Z") - 1 && text[4] == '-' && text[13] == ':';
}

// The standard form of a time that is written otherwise; nullopt for every other text.
std::optional<std::string> restated_time(std::string_view text);

// These also look into arrays and objects, but not at the names of members.
bool has_time(const JsonValue& value);
bool has_nonstandard_time(const JsonValue& value);
JsonValue with_standard_times(JsonValue value);

// Whether a value with a time and the same in standard form can lie on different sides of `bound`.
bool may_separate_times(const JsonValue& bound);
// For such a string: if a time or its standard form is at or above it, both are at or above the
// result.
std::string lowest_form_from(std::string_view text);
// For such a string: if a time or its standard form is at or below it, both are below the result.
std::string highest_form_to(std::string_view text);

}  // namespace ashlar
