// Workloads by their names, one after the other.
#pragma once

#include <istream>
#include <ostream>

#include "harness/config.h"

namespace kvb {

// Further workloads, each made when it is named: bench/turns has several processes alternate so.
struct Turns {
  std::istream& names;  // one a line, until it ends
  std::ostream& ready;  // gets an empty line before each is waited for
};

// Blocks; returns whether every answer was right. Calls die() if a workload is not known or can't
// have so many threads; for those of `config`, which come first, before the folder is touched.
bool run_workloads(const Config& config, const Turns* turns = nullptr);

}  // namespace kvb
