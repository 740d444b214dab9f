// Threads for reads that would hold up an event loop.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <thread>
#include <vector>

#include "base/mutex.h"
#include "server/run/executor.h"

namespace ashlar::redis {

// Threads are started when they are first needed.
//
// Threads: any.
class Workers {
 public:
  // `place` is kReader, kScanner or kCoordinator.
  Workers(Executor* executor, Place place, std::size_t most_threads);
  // Finishes the clients that it has.
  ~Workers();

  // The client comes back through its mailbox.
  void submit(ClientPointer client);

 private:
  void work();

  Executor& executor_;
  const Place place_;

  Mutex mutex_;
  std::condition_variable has_work_;
  std::deque<ClientPointer> queue_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t most_threads_ ASHLAR_GUARDED_BY(mutex_);
  std::size_t idle_threads_ ASHLAR_GUARDED_BY(mutex_) = 0;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

}  // namespace ashlar::redis
