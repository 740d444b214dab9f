// Polls a folder's marks and files, since the kernel does not announce a new lock.
#pragma once

#include <functional>
#include <memory>
#include <thread>

#include "env/serial_queue.h"

namespace ashlar::sharing {

// The result is not joinable if the system has no thread left.
std::thread try_start_thread(std::function<void()> body);

// Runs `look` every 50 ms, until that returns kNever. The watches of a process share a thread,
// which a look that blocks leaves to the others. So that they cost the same however many there are,
// the interval grows beyond 20 watches, to a second at 400.
//
// Threads: the destructor waits for a running look, and so must not be called from it.
class FolderWatch {
 public:
  enum class Next : unsigned char {
    kNever,
    kSoon,  // within 50 ms, since something is under way
    kUsual,
    kRarely,  // after five seconds
  };

  // Throws what process_threads() throws.
  explicit FolderWatch(std::function<Next()> look);
  ~FolderWatch();

 private:
  struct Pool;

  void schedule(Next next);
  void run();

  const std::shared_ptr<Pool> pool_;
  const std::function<Next()> look_;
  SerialQueue queue_;
  Timer timer_;
};

}  // namespace ashlar::sharing
