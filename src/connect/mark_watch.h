// Waits for another process to set a mark on a folder.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <thread>

#include "base/mutex.h"
#include "connect/rendezvous.h"

namespace ashlar::sharing {

// The result is not joinable if the system has no thread left.
std::thread try_start_thread(std::function<void()> body);

// Runs `action` at most once, on a thread of its own. The destructor waits for a running action.
class MarkWatch {
 public:
  MarkWatch(std::shared_ptr<Rendezvous> place, Rendezvous::Mark mark, std::function<void()> action);
  ~MarkWatch();

 private:
  // False if the destructor has ended the wait.
  bool wait_for(const Rendezvous& place, Rendezvous::Mark mark);

  Mutex mutex_;
  std::condition_variable stopped_;
  bool is_stopped_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace ashlar::sharing
