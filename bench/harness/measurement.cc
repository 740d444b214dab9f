#include "harness/measurement.h"

#include <fcntl.h>
#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "harness/files.h"

namespace kvb {
namespace {

using Line = nlohmann::ordered_json;

void add_latencies(const std::string& prefix, const Latencies& latencies, Line& line) {
  if (latencies.count() == 0) return;
  line[prefix + "p50_ns"] = std::llround(latencies.quantile_ns(0.5));
  line[prefix + "p99_ns"] = std::llround(latencies.quantile_ns(0.99));
  line[prefix + "p999_ns"] = std::llround(latencies.quantile_ns(0.999));
  line[prefix + "max_ns"] = std::llround(latencies.longest_ns());
}

void add_tally(const Tally& tally, Line& line) {
  line["ops"] = tally.operations;
  add_latencies("", tally.calls, line);
  add_latencies("rd_", tally.reads, line);
  add_latencies("wr_", tally.writes, line);
  line["found"] = tally.found;
  line["missed"] = tally.missed;
  line["entries"] = tally.entries;
  line["bad"] = tally.wrong;
  line["user_bytes"] = tally.user_bytes;
}

void add_usage(const Usage& used, uint64_t operations, Line& line) {
  line["secs"] = used.seconds;
  line["ops_s"] = operations / used.seconds;
  line["cpu_s"] = used.cpu_s;
  if (operations > 0) line["cpu_s_per_mop"] = used.cpu_s * 1e6 / operations;
  line["others_cpu_share"] = std::max(0.0, used.machine_cpu_s - used.cpu_s) / used.seconds;
  line["steal_share"] = used.steal_s / used.seconds;
  line["write_bytes"] = used.write_bytes;
  line["read_bytes"] = used.read_bytes;
  line["dev_write_bytes"] = used.device_write_bytes;
  line["dev_read_bytes"] = used.device_read_bytes;
}

}  // namespace

void Tally::add(const Tally& other) {
  calls.add(other.calls);
  reads.add(other.reads);
  writes.add(other.writes);
  operations += other.operations;
  found += other.found;
  missed += other.missed;
  entries += other.entries;
  wrong += other.wrong;
  user_bytes += other.user_bytes;
}

void write_result(const Config& config, const std::string& workload, int nth,
                  const Measurement& measured, const Figures& figures) {
  const Tally& tally = measured.tally;
  Line line = {{"tag", config.tag},
               {"workload", workload},
               {"engine", config.engine},
               {"class", config.open.durability == Durability::kDisk ? "B" : "A"},
               {"threads", measured.threads},
               {"nth", nth},
               {"rep", config.repetition},
               {"n", config.record_count},
               {"vsize", config.value_bytes},
               {"peak_rss_mb", measured.memory.peak_mib},
               {"anon_mb", measured.memory.anonymous_mib}};
  add_tally(tally, line);
  add_usage(measured.used, tally.operations, line);
  std::string told;
  for (const auto& [name, figure] : figures) {
    line[name] = figure;
    told += fmt::format("  {} {:g}", name, figure);
  }
  OpenFile(config.results_path, O_WRONLY | O_CREAT | O_APPEND).write(line.dump() + "\n");
  fmt::print(stderr, "{:12} {:18} t{}  {:10.0f} ops/s  p50 {:.2f}us p99 {:.2f}us{}\n",
             config.engine, workload, measured.threads, tally.operations / measured.used.seconds,
             tally.calls.quantile_ns(0.5) / 1e3, tally.calls.quantile_ns(0.99) / 1e3, told);
}

}  // namespace kvb
