// Turns MongoDB's Extended JSON, which mongoexport writes, into values that filters can compare.
#pragma once

#include <string>
#include <string_view>

namespace ashlar::tools {

// Replaces these objects inside `document`, which is a compact JSON object:
//
//   $oid, $uuid, $symbol                                   the string
//   $numberInt, $numberLong, $numberDouble, $numberDecimal the number, with all its digits
//   $date, and NeDB's $$date                               "2024-01-12T09:30:00Z", in UTC
//   $binary of subtype 4                                   the UUID as a string
//
// All else stays, including values without a plain form, such as NaN and dates after 9999.
// With `with_ms`, each date has three digits of fraction, as in JavaScript's toISOString().
std::string with_plain_values(std::string_view document, bool with_ms);

}  // namespace ashlar::tools
