#include "workloads/reads.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <utility>

namespace kvb {
namespace {

constexpr std::size_t kKeysAtOnce = 100;

// Makes the calls that requests stand for.
struct Requester {
  void call(const Request& request, Caller& caller) const {
    switch (request.kind) {
      case Request::kGet:
        caller.get(request.record, request.record >= certain_records);
        return;
      case Request::kGetMissing:
        return caller.get_missing(request.record);
      case Request::kScan:
        return caller.scan(request.record, request.entries, last_number);
      case Request::kScanMissing:
        return caller.scan_missing(request.record, request.entries, last_number);
      case Request::kGetAndUpdate:
        caller.get(request.record);
        [[fallthrough]];
      case Request::kUpdate:
      case Request::kInsert:
        return caller.put(request.record, generation);
    }
  }

  Generation generation;
  uint64_t certain_records;  // behind them are those that another thread is to insert
  uint64_t last_number;
};

// Those that the time limit has left, so that later workloads know what there is.
void insert_the_rest(Bench& bench, std::span<const Request> requests, std::size_t made) {
  for (std::size_t i = 0; i < requests.size(); ++i) {
    if (requests[i].kind != Request::kInsert) continue;
    if (i >= made) bench.new_caller().put(requests[i].record, bench.history().generation);
    ++bench.history().inserted;
  }
}

}  // namespace

void make_requests(Bench& bench, const Step& step, const Mix& mix) {
  const auto requests = draw_requests(bench, step, mix);
  const Requester requester{.generation = ++bench.history().generation,
                            .certain_records = step.threads > 1 ? bench.record_count() : UINT64_MAX,
                            .last_number = bench.last_number()};
  std::vector<std::size_t> made(step.threads);
  const auto work = [&](int thread, Caller& caller) {
    Tally& tally = caller.tally();
    for (const Request& request : requests[thread]) {
      requester.call(request, caller);
      const uint64_t ticks = caller.end_call();
      if (mix.first_percent < 100) (request.writes() ? tally.writes : tally.reads).add(ticks);
      if (!caller.has_time()) break;
    }
    made[thread] = tally.operations;
  };
  bench.report(step.name, bench.measure_calls(step.threads, bench.config().limit_s, work));
  for (int thread = 0; thread < step.threads; ++thread) {
    insert_the_rest(bench, requests[thread], made[thread]);
  }
}

void read_many(Bench& bench, const Step& step) {
  const Config& config = bench.config();
  bench.report(step.name, bench.measure_calls(1, config.limit_s, [&](int, Caller& caller) {
    Random random(config.seed + 777);
    std::array<Record, kKeysAtOnce> records;
    while (caller.tally().operations < config.operation_count && caller.has_time()) {
      for (Record& record : records) record = random.below(config.record_count);
      caller.get_many(records);
      caller.end_call(records.size());
    }
  }));
}

void read_all(Bench& bench, const Step& step) {
  bench.report(step.name, bench.measure_calls(1, kNoLimitS, [&](int, Caller& caller) {
    caller.scan_all(bench.record_count());
    caller.tally().operations = caller.tally().entries;
  }));
}

void read_while_writing(Bench& bench, const Step& step) {
  const Config& config = bench.config();
  const Generation generation = ++bench.history().generation;
  std::atomic<bool> is_reading = true;
  Latencies writes;
  const auto read = [&](Caller& caller, Random& random) {
    while (caller.tally().operations < config.operation_count && caller.has_time()) {
      caller.get(random.below(config.record_count));
      caller.end_call();
    }
    is_reading = false;
  };
  const auto write = [&](Caller& caller, Random& random) {
    while (is_reading.load(std::memory_order_relaxed)) {
      caller.put(random.below(config.record_count), generation);
      caller.end_call();
    }
    writes = std::exchange(caller.tally(), {}).calls;
  };
  const Measurement measured =
      bench.measure_calls(2, config.limit_s, [&](int thread, Caller& caller) {
        Random random(config.seed + 555 + thread);
        thread == 0 ? read(caller, random) : write(caller, random);
      });
  bench.report(step.name, measured,
               {{"writer_ops_s", writes.count() / measured.used.seconds},
                {"writer_p50_ns", writes.quantile_ns(0.5)},
                {"writer_p99_ns", writes.quantile_ns(0.99)},
                {"writer_max_ns", writes.longest_ns()}});
}

}  // namespace kvb
