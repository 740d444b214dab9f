// Workloads that write each of their records once. A sample of what was set is read behind them,
// outside of their time.
#pragma once

#include "harness/bench.h"
#include "workloads/orders.h"
#include "workloads/step.h"

namespace kvb {

// These three begin with an empty database.
void fill(Bench& bench, const Step& step, Order order);
void fill_in_batches(Bench& bench, const Step& step);
void fill_synced(Bench& bench, const Step& step);

void overwrite(Bench& bench, const Step& step);
// Also reports `scan-deleted` and `settle-deleted`.
void delete_all(Bench& bench, const Step& step);

}  // namespace kvb
