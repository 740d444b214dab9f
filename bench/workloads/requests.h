// Requests of several kinds, drawn before the clock starts (YCSB: Cooper et al., SoCC 2010).
#pragma once

#include <cstdint>
#include <vector>

#include "harness/bench.h"
#include "workloads/step.h"

namespace kvb {

enum class Popularity {
  kUniform,
  kSkewed,  // Zipf's law with 0.99; the popular records are scattered over all keys
  kLatest,  // the same, and the newest records are the popular ones
};

struct Request {
  enum Kind : uint8_t { kGet, kGetMissing, kScan, kScanMissing, kUpdate, kInsert, kGetAndUpdate };
  bool writes() const { return kind >= kUpdate; }

  Record record = 0;
  Kind kind = kGet;
  uint8_t entries = 0;  // of a scan
};

struct Mix {
  Request::Kind first = Request::kGet;
  int first_percent = 100;
  Request::Kind second = Request::kGet;
  Popularity popularity = Popularity::kUniform;
  int scan_entries = 0;  // 0: any number up to 100
  // There are Config::operation_count requests, divided by this; in all, or for each thread.
  int divisor = 1;
  bool is_for_each_thread = false;
};

// Those of each thread, which depend on the seed and the step's name. Calls die() if there
// are not enough keys to insert.
std::vector<std::vector<Request>> draw_requests(const Bench& bench, const Step& step,
                                                const Mix& mix);

}  // namespace kvb
