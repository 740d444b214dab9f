// Uniform updates as fast as they go, for minutes.
#pragma once

#include "harness/bench.h"
#include "workloads/step.h"

namespace kvb {

// Also writes a line for each second to RESULTS.ENGINE.overload.tsv.
void overload(Bench& bench, const Step& step);

}  // namespace kvb
