// What is done with a database between workloads.
#pragma once

#include "harness/bench.h"
#include "workloads/step.h"

namespace kvb {

// Waits for the engine and for the system's write-back; reports space and write amplification.
void settle(Bench& bench, const Step& step, bool compact);
void reopen(Bench& bench, const Step& step);
// Of a database that is closed: until it has answered a get.
Measurement measure_opening(Bench& bench);

// These report nothing.
void warm(Bench& bench, const Step& step);
void drop_cache(Bench& bench, const Step& step);
void print_stats(Bench& bench, const Step& step);

}  // namespace kvb
