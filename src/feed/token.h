// A Position as text: the epoch in 16 hexadecimal digits, a hyphen, and the sequence in decimal.
#pragma once

#include <string>
#include <string_view>

#include "version/history.h"

namespace ashlar {

std::string token_of(const Position& position);
// kInvalidArgument if it is malformed.
Result<Position> parse_token(std::string_view token);

}  // namespace ashlar
