// The thread pools that the databases of a process, or of a cluster's node, share.
#pragma once

#include <cstddef>
#include <memory>

#include "env/read_pool.h"
#include "env/worker_pool.h"

namespace ashlar {

class Executor;

// WAL and flush work has a pool of its own, so it never queues behind the writers that wait for it.
//
// Ownership: outlives its executors and queues.
// Threads:   any.
struct SharedThreads {
  explicit SharedThreads(std::size_t storage_concurrency = 4);

  // The lanes of one database, as serial queues on `storage` and `background`.
  std::unique_ptr<Executor> new_executor();

  TimerThread timers;
  ReadPool fetches{&timers};
  WorkerPool reads;       // the parallel disk reads of a multi-key lookup
  WorkerPool storage;     // the WAL, flushes and memtable preallocation
  WorkerPool background;  // compactions and maintenance, at a lower priority
  WorkerPool foreground;  // work that clients wait for
};

// The pools of all databases that have no host. They exist while they are referenced. Throws
// std::system_error if they cannot get their first threads.
std::shared_ptr<SharedThreads> process_threads();
// The lanes of one database on those pools, which it references.
std::unique_ptr<Executor> new_process_executor();

}  // namespace ashlar
