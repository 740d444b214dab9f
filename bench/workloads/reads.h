// Workloads that read what was loaded, with or without writes among the reads.
#pragma once

#include "harness/bench.h"
#include "workloads/requests.h"
#include "workloads/step.h"

namespace kvb {

void make_requests(Bench& bench, const Step& step, const Mix& mix);
void read_many(Bench& bench, const Step& step);
void read_all(Bench& bench, const Step& step);
// The operations are the reader's.
void read_while_writing(Bench& bench, const Step& step);

}  // namespace kvb
