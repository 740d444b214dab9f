// Brings the memtables and the write-ahead log (WAL) of a database into service at opening.
#pragma once

#include <cstdint>

#include "db/background/job_runner.h"
#include "db/background/log_maintenance.h"
#include "db/core/engine_context.h"
#include "db/core/health.h"
#include "db/core/task.h"
#include "db/log/log_retention.h"
#include "db/memory/memory_manager.h"
#include "db/memory/memtable_supply.h"
#include "db/write/commit_pipeline.h"
#include "db/write/huge_values.h"

namespace ashlar {

// Ownership: lives for one attempt to open.
// Threads:   one at a time.
class Recovery {
 public:
  struct Parts {
    const EngineContext& context;
    Health& health;
    TaskRunner& tasks;
    const MemoryPools& pools;
    VersionSet& versions;
    ViewPublisher& views;
    MemoryManager& memory;
    MemtableSupply& memtables;
    LogRetention& log;
    const HugeValues& huge_values;
    CommitPipeline& commits;
    JobRunner& jobs;
    LogMaintenance& log_maintenance;
  };

  // `log_limit`: the position up to which a read-only database reads the WAL [RO-1].
  Recovery(const Parts& parts, uint64_t log_limit);

  // In an empty folder.
  Status create_database();
  // After the manifest has been read: replays the WAL.
  Result<LogEnd> recover_log();
  // [ENG-10] Whether resume_log() can wait: it would neither mend nor flush anything.
  static bool is_clean(const LogEnd& end);
  // Starts a new generation of the WAL. It may be called again if it has made no LogWriter.
  Status resume_log(const LogEnd& end);

 private:
  Result<LogEnd> replay();
  Status replay_commit(const LogFrame& frame);
  Status check_ring(const LogEnd& end) const;
  Status check_value_files_of_log() const;
  Result<bool> try_to_flush_active(uint64_t log_position);
  Status keep_room_for_log();
  Status start_log(const LogEnd& end);
  Status flush_replayed(uint64_t log_position);
  Status note_start_of_log(uint64_t start);

  const EngineContext& context_;
  Health& health_;
  TaskRunner& tasks_;
  const MemoryPools& pools_;
  VersionSet& versions_;
  ViewPublisher& views_;
  MemoryManager& memory_;
  MemtableSupply& memtables_;
  LogRetention& log_;
  const HugeValues& huge_values_;
  CommitPipeline& commits_;
  JobRunner& jobs_;
  LogMaintenance& log_maintenance_;
  uint64_t log_limit_;
  uint64_t room_for_log_ = 0;  // number of a file that holds it, while the log is replayed
};

}  // namespace ashlar
