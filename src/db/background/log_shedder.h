// Decides when a memtable is flushed early, because its WAL is much larger than its live data.
#pragma once

#include <cstdint>
#include <functional>

#include "db/background/job_runner.h"
#include "db/background/log_maintenance.h"
#include "db/background/scheduler.h"
#include "db/core/task.h"

namespace ashlar {

// Overwritten, deleted and expired entries, padding and a long last segment all take disk space,
// and most of them take time at the next opening. A database sheds them when it rests or closes.
//
// Threads: any.
class LogShedder {
 public:
  struct Parts {
    const EngineContext& context;
    const Health& health;
    TaskRunner& tasks;
    const VersionSet& versions;
    const ViewPublisher& views;
    const LogRetention& log;
    const CommitPipeline& commits;
    const JobRunner& jobs;
    Scheduler& scheduler;
    LogMaintenance& log_maintenance;
  };

  // `entries_expired` is called when a flush may have begun to pay without any write.
  LogShedder(const Parts& parts, std::function<void()> entries_expired);

  bool flush_pays_at_rest();
  // Flushes and shortens the WAL if that pays, and waits for it. After a failure the WAL stays.
  void shed_before_closing();

 private:
  enum class Occasion : unsigned char { kRest, kClosing };

  uint64_t reclaimable_bytes(Occasion occasion) const;
  bool flush_pays(Occasion occasion);

  const Parts parts_;
  Task expiry_check_;
};

}  // namespace ashlar
