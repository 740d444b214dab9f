// One workload of a run.
#pragma once

#include <cstdint>
#include <string>

namespace kvb {

// `NAME` or `NAME:THREADS`. The functions that take one measure it and report it by that name;
// bench/README.md says what each does.
struct Step {
  // For its requests, so that each turn has others.
  uint64_t seed_from(uint64_t seed) const { return seed + (turn << 32); }

  std::string name;
  int threads = 1;
  uint64_t turn = 0;  // from 1 on, of those that are taken (workloads/run.h)
};

}  // namespace kvb
