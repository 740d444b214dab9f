// The arithmetic of $inc and $mul.
#pragma once

#include "ashlar/result.h"
#include "document/json_value.h"

namespace ashlar {

// Two integers give an exact integer. Other numbers are computed as doubles, unless one of them has
// more digits than a double keeps. The result is then computed in decimal and rounded to 34
// significant digits, or to those of the longer operand if it has more.
//   kInvalidArgument  the errors of add_numbers(); or a decimal operand has more than 1,000 digits,
//                     or an exponent beyond 1,000.
Result<JsonValue> sum_for_update(const JsonValue& a, const JsonValue& b);
// Multiplying by the integer 1 keeps the other number as it was written.
Result<JsonValue> product_for_update(const JsonValue& a, const JsonValue& b);

}  // namespace ashlar
