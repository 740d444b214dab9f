// One workload of a run.
#pragma once

#include <string>

namespace kvb {

// `NAME` or `NAME:THREADS`. The functions that take one measure it and report it by that name;
// `kvbench run --help` says what each does.
struct Step {
  std::string name;
  int threads = 1;
};

}  // namespace kvb
