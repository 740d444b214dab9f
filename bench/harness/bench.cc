#include "harness/bench.h"

#include <fmt/core.h>

#include <algorithm>
#include <barrier>
#include <thread>
#include <vector>

#include "harness/files.h"

namespace kvb {

Bench::Bench(Config config)
    : config_(std::move(config)), keys_(config_.record_count, config_.seed, config_.key_shape) {
  for (Record record = 0; record < config_.record_count; ++record) {
    last_number_ = std::max(last_number_, keys_.number_of(record));
  }
  tick_ns();  // not while something is measured
}

Engine& Bench::engine() {
  if (engine_ == nullptr) {
    engine_ = engines().at(config_.engine)();
    engine_->open(config_.open);
  }
  return *engine_;
}

void Bench::close() {
  if (engine_ != nullptr) std::exchange(engine_, nullptr)->close();
}

void Bench::empty_folder() {
  close();
  make_empty_folder(folder());
  history_ = {};
}

void Bench::set_durability(Durability durability) {
  close();
  config_.open.durability = durability;
}

Measurement Bench::measure(const std::function<void()>& step) const {
  Measurement measured;
  Memory::reset_peak();
  const Usage before = Usage::now(folder());
  step();
  measured.used = Usage::now(folder()) - before;
  measured.memory = Memory::now();
  return measured;
}

Measurement Bench::measure_calls(int threads, double limit_s, const Work& work) {
  Engine& opened = engine();
  std::vector<Tally> tallies(threads);
  // All meet three times: when they are ready, to begin, and when they are done.
  std::barrier all(threads + 1);
  std::vector<std::jthread> workers;
  for (int thread = 0; thread < threads; ++thread) {
    workers.emplace_back([&, thread] {
      Caller caller(config_, opened);
      all.arrive_and_wait();
      all.arrive_and_wait();
      caller.start_clock(limit_s);
      work(thread, caller);
      tallies[thread] = std::move(caller.tally());
      all.arrive_and_wait();
    });
  }
  all.arrive_and_wait();
  wait_until_others_are_quiet(config_.quiet_wait_s);
  Measurement measured = measure([&] {
    all.arrive_and_wait();
    all.arrive_and_wait();
  });
  measured.threads = threads;
  for (const Tally& tally : tallies) measured.tally.add(tally);
  return measured;
}

Measurement Bench::measure_writes(int threads, double limit_s, const Work& work) {
  engine();
  history_.before_writes = Usage::now(folder());
  Measurement measured = measure_calls(threads, limit_s, work);
  history_.written_bytes = measured.tally.user_bytes;
  return measured;
}

void Bench::report(const std::string& workload, const Measurement& measured,
                   const Figures& figures) {
  write_result(config_, workload, ++reports_[{workload, measured.threads}], measured, figures);
  judge(workload, measured.tally);
}

void Bench::judge(const std::string& workload, const Tally& tally) {
  if (tally.wrong == 0) return;
  has_failed_ = true;
  fmt::print(stderr,
             "kvbench: {}: {} FAILED with {} wrong answers; gets found {} and missed {}, scans "
             "showed {}\n",
             config_.engine, workload, tally.wrong, tally.found, tally.missed, tally.entries);
}

}  // namespace kvb
