// Numbers as decimal text, as counters are stored.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar {

// `text` + `delta`. kInvalidArgument if the text is no 64-bit integer, or the sum would overflow.
Result<int64_t> add_to_decimal(std::string_view text, int64_t delta);

// The nearest double to a text such as "-1.5e3", in any locale. nullopt if the text has anything
// else, or its magnitude is too large or too small for a double.
std::optional<double> decimal_to_double(std::string_view text);

}  // namespace ashlar
