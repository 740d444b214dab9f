// What a workload did, and what that took.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "harness/config.h"
#include "harness/latencies.h"
#include "harness/usage.h"

namespace kvb {

struct Tally {
  void add(const Tally& other);

  Latencies calls;
  Latencies reads;  // of these, in a workload that has both kinds
  Latencies writes;
  uint64_t operations = 0;
  uint64_t found = 0;  // by gets
  uint64_t missed = 0;
  uint64_t entries = 0;     // shown by scans
  uint64_t wrong = 0;       // answers
  uint64_t user_bytes = 0;  // of keys and values written
};

struct Measurement {
  int threads = 1;
  Tally tally;
  Usage used;
  Memory memory;  // at the end
};

// What only some workloads have to tell, by name.
using Figures = std::vector<std::pair<std::string, double>>;

// Appends a JSON object to the file of results, and prints a line for people. `nth`: 1, unless the
// run has had this workload with as many threads before.
void write_result(const Config& config, const std::string& workload, int nth,
                  const Measurement& measured, const Figures& figures);

}  // namespace kvb
