// Workloads by their names, one after the other.
#pragma once

#include "harness/config.h"

namespace kvb {

// Blocks; returns whether every answer was right. Calls die() if a workload is not known or can't
// have so many threads, before the folder is touched.
bool run_workloads(const Config& config);

}  // namespace kvb
