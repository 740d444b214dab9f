// The arithmetic of $inc and $mul.
#pragma once

#include "ashlar/result.h"
#include "document/json_value.h"

namespace ashlar {

// Two integers give an exact integer. Other numbers are computed in decimal, and the result is
// rounded to a double. If an operand has more digits than a double keeps, it is instead rounded to
// 34 significant digits, or to those of the longer operand if it has more.
//   kInvalidArgument  the errors of add_numbers(); or a decimal operand has more than 1,000 digits,
//                     or an exponent beyond 1,000.
Result<JsonValue> sum_for_update(const JsonValue& a, const JsonValue& b);
// Multiplying by the integer 1 keeps the other number as it was written.
Result<JsonValue> product_for_update(const JsonValue& a, const JsonValue& b);

}  // namespace ashlar
