// Runs one flush or one compaction against the tree of SSTables.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "base/mutex.h"
#include "compaction/job_context.h"
#include "compaction/merge_parts.h"
#include "compaction/picker.h"
#include "compaction/purge_job.h"
#include "db/background/job_log.h"
#include "db/core/counters.h"
#include "db/core/engine_context.h"
#include "db/core/health.h"
#include "db/log/log_retention.h"
#include "db/memory/memory_manager.h"
#include "db/write/commit_pipeline.h"
#include "db/write/huge_values.h"
#include "db/write/write_throttle.h"
#include "read/snapshots.h"
#include "read/view_publisher.h"

namespace ashlar {

// The Scheduler decides when these jobs run.
//
// Ownership: of the tree lock. A merge holds it while it runs; a flush takes it if it is free, to
//            settle between partitions.
// Threads:   any; one flush and one compaction at a time.
class JobRunner {
 public:
  struct Parts {
    const EngineContext& context;
    Counters& counters;
    const Health& health;
    MemoryPools& pools;
    VersionSet& versions;
    ViewPublisher& views;
    const Snapshots& snapshots;
    MemoryManager& memory;
    LogRetention& log;
    HugeValues& huge_values;
    WriteThrottle& throttle;
    CommitPipeline& commits;
  };

  explicit JobRunner(const Parts& parts);

  // Writes the oldest immutable memtable to SSTables, after which recovery starts at `log_start`.
  // Calls `published` as soon as the memtable has left the view.
  Status flush_oldest(const std::shared_ptr<Memtable>& memtable, uint64_t log_start,
                      const std::function<void()>& published);
  // Writes the active memtable to SSTables during WAL replay. It stays in the view.
  Status flush_while_recovering(uint64_t log_position);

  // Under the tree lock, calls `run` with the next part of the compaction in progress, or else with
  // the first part of what `pick` returns. If `run` returns false, the remaining parts are given
  // up. False if there was nothing to run.
  bool with_next_merge(const std::function<std::optional<MergePlan>()>& pick,
                       const std::function<bool(MergePlan&)>& run);
  bool has_merge_parts_left();
  // For `run`.
  Status run_one_merge(const MergePlan& plan, bool* met_damage);

  // Syncs the WAL and runs a purge under the tree lock. False if there was nothing to purge. For
  // the compaction thread, between compactions.
  Result<bool> purge(const PurgeRequest& request);
  // The newest sequence that every reader sees.
  SequenceNumber horizon() const;
  Liveness liveness_at(SequenceNumber horizon) const;

  PickerState picker_state() const;  // but for what is asked of the background
  bool merges_runs_when_idle() const;
  void mark_what_came_late();
  void drop_unneeded_values();
  const JobLog& job_log() const { return job_log_; }

 private:
  JobContext make_job_context();
  Result<SequenceNumber> durable_horizon();
  Status run_compaction(const MergePlan& plan, JobReport* report,
                        const std::function<Status(const JobContext&)>& run);
  void finish_flush(const Memtable& memtable, uint64_t log_start, const JobReport& report,
                    uint64_t duration_ns);

  const EngineContext& context_;
  Counters& counters_;
  const Health& health_;
  MemoryPools& pools_;
  VersionSet& versions_;
  ViewPublisher& views_;
  const Snapshots& snapshots_;
  MemoryManager& memory_;
  LogRetention& log_;
  HugeValues& huge_values_;
  WriteThrottle& throttle_;
  CommitPipeline& commits_;
  const JobContext jobs_;
  JobLog job_log_;

  Mutex tree_mutex_;
  MergeParts merge_parts_ ASHLAR_GUARDED_BY(tree_mutex_);
};

}  // namespace ashlar
