// The thread pools that all databases of a server share.
#pragma once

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
  SharedThreads();

  // The lanes of one database, as serial queues on `storage` and `background`.
  std::unique_ptr<Executor> new_executor();

  TimerThread timers;
  ReadPool fetches{&timers};
  WorkerPool reads;       // the parallel disk reads of a multi-key lookup
  WorkerPool storage;     // the WAL, flushes and memtable preallocation
  WorkerPool background;  // compactions and maintenance, at a lower priority
  WorkerPool foreground;  // work that clients wait for
};

}  // namespace ashlar
