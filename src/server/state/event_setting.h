// The setting notify-keyspace-events, as letters and as bits.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar::redis {

// Gives EventClass bits, or kInvalidArgument with the permitted letters.
Result<int64_t> parse_event_setting(std::string_view letters);
// In the order in which Redis reports the letters.
std::string format_event_setting(int64_t setting);

}  // namespace ashlar::redis
