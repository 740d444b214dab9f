// One engine in one folder, on which workloads are measured one after the other.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "harness/caller.h"
#include "harness/config.h"
#include "harness/measurement.h"

namespace kvb {

// What earlier workloads have left in the database.
struct History {
  uint64_t inserted = 0;       // records behind those of the load
  Generation generation = 0;   // the last one used
  Usage before_writes = {};    // those of the last workload that did nothing else
  uint64_t written_bytes = 0;  // their keys and values
};

// Threads: one. All that opens, closes or measures blocks.
class Bench {
 public:
  using Work = std::function<void(int thread, Caller& caller)>;

  // `config` names one of engines(), which is opened when it is first needed.
  explicit Bench(Config config);
  ~Bench() { close(); }

  const Config& config() const { return config_; }
  const std::string& folder() const { return config_.open.folder; }
  const Keys& keys() const { return keys_; }
  History& history() { return history_; }
  // Those of the load, and those inserted.
  uint64_t record_count() const { return config_.record_count + history_.inserted; }
  // Of the load's last key.
  uint64_t last_number() const { return last_number_; }

  Engine& engine();
  Caller new_caller() { return Caller(config_, engine()); }
  void close();
  // These close it, too.
  void empty_folder();
  void set_durability(Durability durability);

  Measurement measure(const std::function<void()>& step) const;
  // On threads of its own, which begin together; their callers have time for `limit_s`.
  Measurement measure_calls(int threads, double limit_s, const Work& work);
  // The same for work that only writes, from which write amplification is counted.
  Measurement measure_writes(int threads, double limit_s, const Work& work);

  // Writes the result's line, and judges it.
  void report(const std::string& workload, const Measurement& measured,
              const Figures& figures = {});
  // Wrong answers fail the run.
  void judge(const std::string& workload, const Tally& tally);
  bool has_failed() const { return has_failed_; }

 private:
  Config config_;
  const Keys keys_;
  uint64_t last_number_ = 0;
  std::unique_ptr<Engine> engine_;  // null while it is closed
  History history_;
  std::map<std::pair<std::string, int>, int> reports_;  // how many, by workload and threads
  bool has_failed_ = false;
};

}  // namespace kvb
