// Points in time, as people and logs write them.
#pragma once

#include <chrono>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar::tools {

// A date with an optional time, fraction and offset ("2030-01-31 12:00:00.5+02:00"), "@1700000000"
// in seconds since 1970, a duration from `now` ("10m"), or one before it ("10 minutes ago").
// A date without an offset is refused unless the local time is UTC.
Result<std::chrono::system_clock::time_point> parse_moment(
    std::string_view text, std::chrono::system_clock::time_point now);

}  // namespace ashlar::tools
