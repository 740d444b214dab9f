#include "workloads/run.h"

#include <charconv>
#include <filesystem>
#include <functional>
#include <map>

#include "workloads/crash.h"
#include "workloads/overload.h"
#include "workloads/reads.h"
#include "workloads/upkeep.h"
#include "workloads/writes.h"

namespace kvb {
namespace {

struct Workload {
  std::function<void(Bench&, const Step&)> run;
  bool takes_threads = false;
};

Workload filling(Order order) {
  return {[=](Bench& bench, const Step& step) { fill(bench, step, order); }, true};
}

Workload requesting(const Mix& mix) {
  return {[=](Bench& bench, const Step& step) { make_requests(bench, step, mix); }, true};
}

Workload settling(bool compact) {
  return {[=](Bench& bench, const Step& step) { settle(bench, step, compact); }};
}

const std::map<std::string, Workload>& workloads() {
  using enum Popularity;
  using enum Request::Kind;
  static const std::map<std::string, Workload> all = {
      {"fillrandom", filling(Order::kRandom)},
      {"fillseq", filling(Order::kAscending)},
      {"fillstreams", filling(Order::kStreams)},
      {"filllate", filling(Order::kSomeLate)},
      {"fillbatch", {fill_in_batches}},
      {"fillsync", {.run = fill_synced, .takes_threads = true}},
      {"overwrite", {.run = overwrite, .takes_threads = true}},
      {"overload", {overload}},
      {"deleteall", {delete_all}},

      {"readrandom", requesting({.is_for_each_thread = true})},
      {"readzipf", requesting({.popularity = kSkewed, .is_for_each_thread = true})},
      {"readmissing", requesting({.first = kGetMissing, .is_for_each_thread = true})},
      {"readmany", {read_many}},
      {"readseq", {read_all}},
      {"seek10", requesting({.first = kScan, .scan_entries = 10, .divisor = 4})},
      {"seekmissing", requesting({.first = kScanMissing, .scan_entries = 10, .divisor = 4})},
      {"seek100", requesting({.first = kScan, .scan_entries = 100, .divisor = 16})},

      {"ycsb-a", requesting({kGet, 50, kUpdate, kSkewed})},
      {"ycsb-b", requesting({kGet, 95, kUpdate, kSkewed})},
      {"ycsb-c", requesting({.popularity = kSkewed})},
      {"ycsb-d", requesting({kGet, 95, kInsert, kLatest})},
      {"ycsb-e", requesting({.first = kInsert,
                             .first_percent = 5,
                             .second = kScan,
                             .popularity = kSkewed,
                             .divisor = 8})},
      {"ycsb-f", requesting({kGet, 50, kGetAndUpdate, kSkewed})},
      {"readwhilewriting", {read_while_writing}},

      {"settle", settling(false)},
      {"settle-over", settling(false)},
      {"compact", settling(true)},
      {"reopen", {reopen}},
      {"crash", {crash}},
      {"warm", {warm}},
      {"dropcache", {drop_cache}},
      {"stats", {print_stats}},
  };
  return all;
}

Step parse_step(const std::string& text) {
  const std::size_t colon = text.find(':');
  Step step{text.substr(0, colon)};
  if (!workloads().contains(step.name)) {
    std::string known;
    for (const auto& [name, workload] : workloads()) known += " " + name;
    die("there is no workload '" + step.name + "', but:" + known);
  }
  if (colon == std::string::npos) return step;
  if (!workloads().at(step.name).takes_threads) die(step.name + " takes no number of threads");
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data() + colon + 1, end, step.threads);
  if (parsed.ec != std::errc() || parsed.ptr != end || step.threads < 1) {
    die("'" + text + "' does not end in a number of threads");
  }
  return step;
}

}  // namespace

bool run_workloads(const Config& config) {
  std::vector<Step> steps;
  for (const std::string& text : config.workloads) steps.push_back(parse_step(text));
  Bench bench(config);
  if (!config.reuses_folder) bench.empty_folder();
  for (const Step& step : steps) workloads().at(step.name).run(bench, step);
  bench.close();
  if (!config.keeps_folder) std::filesystem::remove_all(bench.folder());
  return !bench.has_failed();
}

}  // namespace kvb
