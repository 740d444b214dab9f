#include "workloads/upkeep.h"

#include <fmt/core.h>

#include "harness/files.h"

namespace kvb {

void settle(Bench& bench, const Step& step, bool compact) {
  Engine& engine = bench.engine();
  double settle_s = 0;
  const Measurement measured = bench.measure([&] {
    const double start_s = now_s();
    engine.settle(compact);
    settle_s = now_s() - start_s;
    sync_file_system(bench.folder());
  });
  const Usage since_writes = Usage::now(bench.folder()) - bench.history().before_writes;

  const Values values(bench.config().value_bytes, bench.config().mixes_value_sizes);
  const double live_bytes =
      bench.config().record_count * (bench.keys().bytes() + values.mean_bytes());
  const double disk_bytes = bytes_on_disk(bench.folder());
  Figures figures = {{"settle_s", settle_s},
                     {"sync_s", measured.used.seconds - settle_s},
                     {"disk_mb", disk_bytes / 1e6},
                     {"space_amp", disk_bytes / live_bytes}};
  if (const double written = bench.history().written_bytes; written > 0) {
    figures.emplace_back("write_amp", since_writes.write_bytes / written);
    figures.emplace_back("write_amp_dev", since_writes.device_write_bytes / written);
  }
  bench.report(step.name, measured, figures);
}

Measurement measure_opening(Bench& bench) {
  uint64_t wrong = 0;
  Measurement measured = bench.measure([&] {
    Caller caller = bench.new_caller();
    caller.get(0);
    wrong = caller.tally().wrong;
  });
  measured.tally.wrong = wrong;
  return measured;
}

void reopen(Bench& bench, const Step& step) {
  bench.engine();
  const Measurement closing = bench.measure([&] { bench.close(); });
  const Measurement opening = measure_opening(bench);
  bench.report(step.name, opening,
               {{"close_ms", closing.used.seconds * 1e3}, {"open_ms", opening.used.seconds * 1e3}});
}

void warm(Bench& bench, const Step& step) {
  Caller caller = bench.new_caller();
  caller.scan_all(bench.record_count());
  bench.judge(step.name, caller.tally());
}

void drop_cache(Bench& bench, const Step& /*step*/) {
  bench.close();
  sync_file_system(bench.folder());
  uncache_folder(bench.folder());
}

void print_stats(Bench& bench, const Step& /*step*/) {
  fmt::print(stderr, "{}\n", bench.engine().stats());
}

}  // namespace kvb
