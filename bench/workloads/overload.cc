#include "workloads/overload.h"

#include <fcntl.h>
#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "harness/files.h"

namespace kvb {
namespace {

void write_series(const Config& config, const std::vector<Latencies>& seconds) {
  std::string lines = "second\tops\tp50_us\tp99_us\tp999_us\tmax_us\n";
  for (int second = 0; const Latencies& calls : seconds) {
    lines += fmt::format("{}\t{}\t{:.2f}\t{:.2f}\t{:.2f}\t{:.2f}\n", second++, calls.count(),
                         calls.quantile_ns(0.5) / 1e3, calls.quantile_ns(0.99) / 1e3,
                         calls.quantile_ns(0.999) / 1e3, calls.longest_ns() / 1e3);
  }
  const std::string prefix =
      config.results_path == kStandardOutput ? "" : config.results_path + ".";
  OpenFile(prefix + config.engine + ".overload.tsv", O_WRONLY | O_CREAT | O_TRUNC).write(lines);
}

}  // namespace

void overload(Bench& bench, const Step& step) {
  const Config& config = bench.config();
  const Generation generation = ++bench.history().generation;
  std::vector<Latencies> seconds(config.open.setting("overload_s", 600));
  const Measurement measured = bench.measure_writes(1, kNoLimitS, [&](int, Caller& caller) {
    Random random(config.seed + generation);
    int64_t left_ticks = 0;
    for (Latencies& calls : seconds) {
      for (left_ticks += ticks_of(1); left_ticks > 0;) {
        caller.put(random.below(config.record_count), generation);
        const uint64_t ticks = caller.end_call();
        calls.add(ticks);
        left_ticks -= ticks;
      }
    }
  });
  write_series(config, seconds);
  double worst_ns = 0;
  for (const Latencies& calls : seconds) worst_ns = std::max(worst_ns, calls.quantile_ns(0.999));
  bench.report(step.name, measured,
               {{"worst_second_p999_us", worst_ns / 1e3},
                {"max_ms", measured.tally.calls.longest_ns() / 1e6}});
}

}  // namespace kvb
