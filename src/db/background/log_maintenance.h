// Background work on the write-ahead log (WAL).
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>

#include "db/core/engine_context.h"
#include "db/core/health.h"
#include "db/core/task.h"
#include "db/log/ballast_plan.h"
#include "db/log/log_retention.h"
#include "db/memory/memory_manager.h"
#include "db/memory/memtable_supply.h"
#include "db/write/commit_pipeline.h"
#include "db/write/write_throttle.h"
#include "env/posix/descriptor_share.h"

namespace ashlar {

// Moves commits from the ring to segments, syncs them, preallocates segments, and frees the disk
// space of those that an idle database does not need.
//
// Threads: any.
class LogMaintenance {
 public:
  struct Parts {
    const EngineContext& context;
    Health& health;
    TaskRunner& tasks;
    const MemoryPlan& plan;
    VersionSet& versions;
    const ViewPublisher& views;
    MemoryManager& memory;
    MemtableSupply& memtables;
    LogRetention& log;
    WriteThrottle& throttle;
    CommitPipeline& commits;
  };

  // `writes_arrive` is called once for each periodic sync that a commit schedules.
  LogMaintenance(const Parts& parts, std::function<void()> writes_arrive);

  // Starts listening to the LogWriter, before its first append.
  void attach();
  // False where the WAL keeps its usual sizes however small the database is: for a server, for
  // readers of old segments, and on a disk that is nearly full.
  bool may_have_small_log() const;
  void keep_usual_sizes() { keeps_usual_sizes_ = true; }
  // The argument for LogWriter::rest(), in proportion to the data; 0 for the usual sizes.
  std::size_t small_log_bytes() const;
  void drop_unused_segments();
  // Closes the segments of a small WAL until the next write, if the process has many databases.
  void close_files();
  // Counts this database among them, once it is open for writing.
  void share_descriptors() { descriptors_.join(); }
  // Whether the data have shrunk since then, so that another call would free more.
  bool can_shrink() const;
  // For a database that is not idle: drops what an idle one would, and moves on to a short segment,
  // so that the next flush releases the current one.
  void leave_long_segments();
  BallastPlan ballast_plan(uint64_t unwritten_bytes = 0) const {
    return {*views_.current(), plan_.memtable_bytes, unwritten_bytes};
  }
  // Whether the file system reports its size, which the ballast is planned by.
  bool plans_ballast() const { return context_.env.volume_bytes(context_.path) != UINT64_MAX; }

 private:
  void note_need(LogWriter::Need need);
  void write_out(LogWriter::Reach reach);
  void schedule_log_files();
  void make_files();
  Status shorten_log();
  void plan_for_deletions();
  void watch_free_space();
  void check_free_space();

  const EngineContext& context_;
  Health& health_;
  TaskRunner& tasks_;
  const MemoryPlan& plan_;
  VersionSet& versions_;
  const ViewPublisher& views_;
  MemoryManager& memory_;
  MemtableSupply& memtables_;
  LogRetention& log_;
  WriteThrottle& throttle_;
  CommitPipeline& commits_;
  const std::function<void()> writes_arrive_;
  std::atomic<bool> keeps_usual_sizes_{context_.hosting.threads != nullptr};
  std::atomic<std::size_t> rested_bytes_{0};  // small_log_bytes() at the last rest

  Task sync_{tasks_, Lane::kLog, Task::Rearm::kAtStart,
             [this] { write_out(LogWriter::Reach::kStableStorage); }};
  Task files_{tasks_, Lane::kLogFiles, Task::Rearm::kAtStart, [this] { make_files(); }};
  Task space_check_{tasks_, Lane::kLogFiles, Task::Rearm::kAtStart, [this] { check_free_space(); }};
  Task closing_{tasks_, Lane::kLogFiles, Task::Rearm::kAtStart, [this] {
                  if (!health_.is_deferred()) close_files();
                }};
  DescriptorShare descriptors_;
};

}  // namespace ashlar
