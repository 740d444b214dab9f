// Numbers in text, as Redis reads and writes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ashlar::redis {

// Only the canonical form: no sign but '-', no leading zero, no space.
std::optional<int64_t> parse_integer(std::string_view text);

// What strtod() reads, including "inf", but not NaN, a leading space or a value out of range.
std::optional<double> parse_double(std::string_view text);
std::optional<long double> parse_long_double(std::string_view text);

// With 17 significant digits; "inf" and "-inf".
std::string format_double(double value);
// Of a finite value: no exponent, at most 17 decimals, no trailing zeros. For INCRBYFLOAT.
std::string format_long_double(long double value);

}  // namespace ashlar::redis
