// Polls a folder's marks, since the kernel does not announce a new lock.
#pragma once

#include <condition_variable>
#include <functional>
#include <thread>

#include "base/mutex.h"

namespace ashlar::sharing {

// The result is not joinable if the system has no thread left.
std::thread try_start_thread(std::function<void()> body);

// Runs `look` every 50 ms on a thread of its own, until that returns true. The destructor waits for
// a running call.
class FolderWatch {
 public:
  explicit FolderWatch(std::function<bool()> look);
  ~FolderWatch();

 private:
  // False if the destructor has ended the pause.
  bool pause();

  Mutex mutex_;
  std::condition_variable stopped_;
  bool is_stopped_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace ashlar::sharing
