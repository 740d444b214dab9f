#include "workloads/writes.h"

#include <algorithm>
#include <span>
#include <vector>

#include "workloads/upkeep.h"

namespace kvb {
namespace {

constexpr std::size_t kBatchEntries = 100;
constexpr std::size_t kSampledRecords = 20'000;
constexpr uint64_t kMostSyncedRecords = 2'000'000;

// `written`: the first of `wanted` records.
void verify_and_report(Bench& bench, const Step& step, Measurement measured,
                       std::span<const Record> written, std::size_t wanted) {
  Caller caller = bench.new_caller();
  Random random(bench.config().seed + 999);
  for (std::size_t i = 0; i < std::min(written.size(), kSampledRecords); ++i) {
    caller.get_generation(written[random.below(written.size())], bench.history().generation);
  }
  measured.tally.wrong += caller.tally().wrong;
  bench.report(step.name, measured,
               written.size() < wanted ? Figures{{"cut_short", 1}} : Figures{});
}

void put_each(Bench& bench, const Step& step, std::span<const Record> records, double limit_s) {
  const Generation generation = bench.history().generation;
  std::vector<std::size_t> ends(step.threads);
  const Measurement measured =
      bench.measure_writes(step.threads, limit_s, [&](int thread, Caller& caller) {
        std::size_t at = thread;
        for (; at < records.size() && caller.has_time(); at += step.threads) {
          caller.put(records[at], generation);
          caller.end_call();
        }
        ends[thread] = at;
      });
  verify_and_report(bench, step, measured, records.first(std::ranges::min(ends)), records.size());
}

// Returns the records to be written.
std::vector<Record> begin_load(Bench& bench, Order order, uint64_t count) {
  bench.empty_folder();
  bench.engine();
  return records_in(order, bench.keys(), count);
}

}  // namespace

void fill(Bench& bench, const Step& step, Order order) {
  const Config& config = bench.config();
  put_each(bench, step, begin_load(bench, order, config.record_count), config.limit_s);
}

void fill_in_batches(Bench& bench, const Step& step) {
  const Config& config = bench.config();
  const std::vector<Record> records = begin_load(bench, Order::kRandom, config.record_count);
  const Measurement measured = bench.measure_writes(1, config.limit_s, [&](int, Caller& caller) {
    for (std::size_t at = 0; at < records.size() && caller.has_time(); at += kBatchEntries) {
      const std::size_t count = std::min(kBatchEntries, records.size() - at);
      caller.put_batch({&records[at], count});
      caller.end_call(count);
    }
  });
  verify_and_report(bench, step, measured, {records.data(), measured.tally.operations},
                    records.size());
}

void fill_synced(Bench& bench, const Step& step) {
  const Config& config = bench.config();
  const Durability before = config.open.durability;
  bench.set_durability(Durability::kDisk);
  put_each(bench, step,
           begin_load(bench, Order::kRandom, std::min(config.record_count, kMostSyncedRecords)),
           std::min<double>(config.limit_s, config.open.setting("sync_s", 4)));
  bench.set_durability(before);
}

void overwrite(Bench& bench, const Step& step) {
  const Config& config = bench.config();
  const uint64_t seed = config.seed + 30 + ++bench.history().generation;
  put_each(bench, step, shuffled_records(2 * config.operation_count, config.record_count, seed),
           config.limit_s);
}

void delete_all(Bench& bench, const Step& step) {
  const uint64_t loaded = bench.config().record_count;
  std::vector<Record> records = shuffled_records(loaded, loaded, bench.config().seed + 4242);
  while (records.size() < bench.record_count()) records.push_back(records.size());
  bench.report(step.name, bench.measure_writes(1, kNoLimitS, [&](int, Caller& caller) {
    for (const Record record : records) {
      caller.del(record);
      caller.end_call();
    }
  }));

  const Measurement scan = bench.measure_calls(1, kNoLimitS, [](int, Caller& caller) {
    caller.scan_all(0);
    caller.tally().operations = 1;
  });
  bench.report("scan-deleted", scan, {{"scan_ms", scan.used.seconds * 1e3}});
  settle(bench, {"settle-deleted"}, false);
}

}  // namespace kvb
