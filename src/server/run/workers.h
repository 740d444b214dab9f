// Threads for reads that would hold up an event loop.
#pragma once

#include <cstddef>

#include "env/worker_pool.h"
#include "server/run/executor.h"

namespace ashlar::redis {

// The destructor finishes the clients that it has.
//
// Threads: any.
class Workers {
 public:
  // `place` is kReader or kScanner.
  Workers(TimerThread* timers, Executor* executor, Place place, std::size_t most_threads);

  // The client comes back through its mailbox.
  void submit(ClientPointer client);

 private:
  Executor& executor_;
  const Place place_;
  WorkerPool pool_;
};

}  // namespace ashlar::redis
