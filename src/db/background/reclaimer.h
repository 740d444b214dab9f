// Returns the disk space of deleted and expired data when compactions would not: under light load,
// and on a full disk.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>

#include "base/mutex.h"
#include "db/background/damage_watch.h"
#include "db/background/log_maintenance.h"
#include "db/background/purge_pass.h"
#include "db/core/task.h"

namespace ashlar {

// Checks every few seconds while commits arrive or work is left. Under heavy load it only drops
// whole SSTables, because compactions soon reach the rest.
//
// Threads: any. The checks run on the compaction thread.
class Reclaimer {
 public:
  struct Parts {
    const EngineContext& context;
    const Counters& counters;
    const Health& health;
    TaskRunner& tasks;
    const MemoryPlan& plan;
    const VersionSet& versions;
    const ViewPublisher& views;
    MemoryManager& memory;
    LogRetention& log;
    CommitPipeline& commits;
    JobRunner& jobs;
    DamageWatch& damage;
    Scheduler& scheduler;
    LogMaintenance& log_maintenance;
  };

  explicit Reclaimer(const Parts& parts) : parts_(parts) {}

  // Once, after recovery.
  void start();
  void schedule_check() noexcept;
  // For a full disk: has even small amounts of garbage purged, and waits until files were removed.
  // False if nothing can be freed, or `gives_up()` when wake() is called.
  bool wait_for_space(const std::function<bool()>& gives_up);
  void wake() noexcept;

 private:
  // What a search for garbage has seen.
  struct Survey {
    SequenceNumber horizon = 0;
    uint64_t now_ms = 0;
    uint64_t flushes = 0;
  };
  class Answer;

  void check();
  void answer_waiters();
  bool measure_light_load();
  PurgePass new_pass(bool is_full);
  double least_share(bool is_full, uint64_t first_flush) const;
  void reclaim(bool is_full);
  void finish(const PurgePass& pass);
  bool has_new_garbage(const Survey& last, const Survey& now, bool is_full) const;
  SequenceNumber last_deletion() const;
  uint64_t least_bytes() const;
  void flush_deleted_data();
  void shrink_after_large_deletion();
  void note_progress();
  bool is_awaited() const;

  const Parts parts_;
  Task check_{parts_.tasks, Lane::kCompaction, Task::Rearm::kAtStart, [this] { check(); }};
  Task urgent_{parts_.tasks, Lane::kCompaction, Task::Rearm::kAtStart,
               [this] { answer_waiters(); }};

  // For the compaction thread alone, once start() has returned.
  SequenceNumber recovered_deletion_ = 0;  // no deletion from before the opening is newer
  Survey surveyed_;                        // by the last pass that found nothing
  Survey surveyed_when_full_;
  SequenceNumber surveyed_memtables_ = 0;
  uint64_t memtable_expiry_ms_ = UINT64_MAX;  // when the memtables are worth another look
  // The next survey waits for one of these.
  uint64_t next_survey_ns_ = 0;
  uint64_t next_survey_deletions_ = 0;
  uint64_t load_bytes_ = 0;  // at the last check
  uint64_t log_end_ = 0;     // at the last check
  uint64_t peak_bytes_ = 0;  // of the data, since the WAL was last shrunk
  bool wants_tidying_ = false;
  bool has_work_left_ = false;

  mutable Mutex mutex_;
  std::condition_variable changed_;
  uint64_t requests_ ASHLAR_GUARDED_BY(mutex_) = 0;
  uint64_t answered_ ASHLAR_GUARDED_BY(mutex_) = 0;  // requests that a whole pass has followed
  // The newest request that files were removed for.
  uint64_t served_ ASHLAR_GUARDED_BY(mutex_) = 0;
};

}  // namespace ashlar
