// When to merge more than writing by itself asks for: nobody writes, entries have expired, or
// ranges pay for what writers left.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/mutex.h"
#include "db/background/job_runner.h"
#include "db/background/log_maintenance.h"
#include "db/background/log_shedder.h"
#include "db/background/range_costs.h"
#include "db/background/reclaimer.h"
#include "db/background/scheduler.h"
#include "db/core/task.h"
#include "read/user_cursor.h"

namespace ashlar {

// Threads: any.
class CompactionTriggers {
 public:
  struct Parts {
    const EngineContext& context;
    Counters& counters;
    const Health& health;
    TaskRunner& tasks;
    MemoryPools& pools;
    const VersionSet& versions;
    const ViewPublisher& views;
    MemoryManager& memory;
    MemtableSupply& memtables;
    CommitPipeline& commits;
    JobRunner& jobs;
    Scheduler& scheduler;
    LogMaintenance& log_maintenance;
    Reclaimer& reclaimer;
    LogShedder& shedder;
  };

  explicit CompactionTriggers(const Parts& parts);

  // After a second without a commit: compacts what can be, and frees memory and disk space.
  void schedule_idle_check();
  bool idle_check_is_scheduled() const { return idle_check_.is_scheduled(); }
  void schedule_expiry_check();
  // For the ends of cursors: what they say may lead to merges.
  const UserCursor::ScanListener& scan_listener() const { return scan_listener_; }
  // What that listener makes of its reports, here or in a process that has borrowed a view.
  void note_scan_costs(uint64_t cost, uint64_t further_runs);
  // Range scans need not pay for the compactions so far.
  void forget_merges() { range_costs_.forget_merges(); }

 private:
  void check_idle();
  bool outdates_tables() const;
  void check_expiry();
  void note_scan(const UserCursor::Report& report);
  void note_runs_scanned(uint64_t count);
  void distribute_with_memtable();
  void tidy_for_ranges();

  const EngineContext& context_;
  Counters& counters_;
  const Health& health_;
  TaskRunner& tasks_;
  MemoryPools& pools_;
  const VersionSet& versions_;
  const ViewPublisher& views_;
  MemoryManager& memory_;
  MemtableSupply& memtables_;
  CommitPipeline& commits_;
  JobRunner& jobs_;
  Scheduler& scheduler_;
  LogMaintenance& log_maintenance_;
  Reclaimer& reclaimer_;
  LogShedder& shedder_;
  const UserCursor::ScanListener scan_listener_;

  Task idle_check_{tasks_, Lane::kMaintenance, Task::Rearm::kByWork, [this] { check_idle(); }};
  Task expiry_check_{tasks_, Lane::kMaintenance, Task::Rearm::kAtStart, [this] { check_expiry(); }};
  Task tidying_{tasks_, Lane::kMaintenance, Task::Rearm::kByWork, [this] { tidy_for_ranges(); }};
  RangeCosts range_costs_;
  std::atomic<uint64_t> runs_scanned_{0};  // since a distribution was last considered

  Mutex mutex_;
  uint64_t commits_at_scan_check_ ASHLAR_GUARDED_BY(mutex_) = 0;  // at that time
  int scan_checks_beside_writers_ ASHLAR_GUARDED_BY(mutex_) = 0;  // in a row
};

}  // namespace ashlar
