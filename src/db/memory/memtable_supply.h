// Prepares memtables in the background, ahead of writers.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/mutex.h"
#include "db/core/engine_context.h"
#include "db/core/task.h"
#include "db/memory/memory_manager.h"
#include "db/memory/memory_pools.h"
#include "memtable/memtable.h"
#include "read/view_publisher.h"

namespace ashlar {

// Faults in the pages that the active memtable is about to use, sorts what was added to it, and
// preallocates its successor. All of this is optional: no write fails for lack of it.
//
// Threads: any.
class MemtableSupply {
 public:
  MemtableSupply(const EngineContext& context, MemoryPools& pools, ViewPublisher& views,
                 MemoryManager& memory, TaskRunner& tasks);

  // Schedules that work if there is any. `replays`: the writer is the WAL replay.
  void work_ahead_of_writers(bool replays = false);

  // A memtable of at least `least_bytes` whose WAL starts at `log_position`: the preallocated one
  // if it fits. A new one is sized after `previous`, unless that is null.
  //   kOutOfMemory  none could be allocated.
  Result<std::shared_ptr<Memtable>> take(std::size_t least_bytes, uint64_t log_position,
                                         const Memtable* previous);
  void drop_next_memtable();

 private:
  void work_ahead();
  bool lacks_next_memtable(const Memtable& active) const ASHLAR_REQUIRES(mutex_);
  void make_next_memtable();

  const EngineContext& context_;
  MemoryPools& pools_;
  ViewPublisher& views_;
  MemoryManager& memory_;

  Task work_ahead_;
  std::atomic<bool> replays_{false};
  Mutex mutex_;
  std::shared_ptr<Memtable> next_memtable_ ASHLAR_GUARDED_BY(mutex_);
};

}  // namespace ashlar
