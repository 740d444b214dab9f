// A thread that writes and syncs for another, one task at a time, so that the other need not wait
// for the device.
#pragma once

#include <condition_variable>
#include <deque>
#include <exception>
#include <functional>
#include <mutex>
#include <thread>

#include "ashlar/status.h"
#include "base/background_thread.h"

namespace ashlar {

// Threads: one at a time calls begin() and end().
class WriterThread {
 public:
  WriterThread() : thread_(start_background_thread([this] { run(); })) {}
  ~WriterThread();  // waits for what was begun
  WriterThread(const WriterThread&) = delete;
  WriterThread& operator=(const WriterThread&) = delete;

  // Runs behind those that were begun before, unless one of them fails before the next end().
  void begin(std::function<Status()> task);
  // Waits for all that was begun; how it ended, and throws what it threw. Ok if nothing was.
  Status end();

 private:
  void run();

  std::mutex mutex_;  // guards everything below
  std::condition_variable changed_;
  std::deque<std::function<Status()>> tasks_;  // the first is under way
  Status ended_;
  std::exception_ptr thrown_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace ashlar
