// Reads what Statistics::to_json() writes.
#pragma once

#include <string_view>

#include "ashlar/statistics.h"
#include "ashlar/status.h"

namespace ashlar::remote {

// Adds the counts and sizes to *sum. Of ages, ratios and latencies it keeps the greater.
Status add_statistics_json(std::string_view json, Statistics* sum);

}  // namespace ashlar::remote
