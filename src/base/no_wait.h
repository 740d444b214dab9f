// Reads that fail instead of waiting for the disk, for threads such as a server's event loops.
#pragma once

#include <chrono>

#include "ashlar/status.h"

namespace ashlar {

// While one lives, a read on its thread that needs the disk for an SSTable or a value file fails
// with kBusy. Memtables, resident files, the engine's caches and, where the kernel can tell, the OS
// page cache are read as usual. A refusal leaves no trace in the engine: the caller repeats the
// read on a thread that may wait. A cursor that was refused has ended.
//
// Threads: must be destroyed on the thread that made it. Scopes may nest; only the innermost one
//          records a refusal.
class NoWaitScope {
 public:
  // Lifts the thread's scope while it lives, for unrelated work that borrows the thread.
  class Suspension {
   public:
    Suspension();
    ~Suspension();
    Suspension(const Suspension&) = delete;
    Suspension& operator=(const Suspension&) = delete;

   private:
    NoWaitScope* const suspended_;
  };

  NoWaitScope();
  ~NoWaitScope();
  NoWaitScope(const NoWaitScope&) = delete;
  NoWaitScope& operator=(const NoWaitScope&) = delete;

  // Whether a file read was refused since construction or reset(). The call may have succeeded all
  // the same, if it only tried to read ahead.
  bool was_refused() const { return was_refused_; }
  void reset() { was_refused_ = false; }
  // Lets reads wait from this time on, unless one was refused before: repeating the work would
  // then cost more than waiting.
  void end_at(std::chrono::steady_clock::time_point time) { end_ = time; }

  // Whether the calling thread has a scope that has not ended.
  static bool is_active();
  // Calls end_at() with the present time on the calling thread's scope, if it has one.
  static void end_now();
  // Records a refusal in the calling thread's scope, and returns kBusy.
  static Status refuse();

 private:
  NoWaitScope* const outer_;
  bool was_refused_ = false;
  std::chrono::steady_clock::time_point end_ = std::chrono::steady_clock::time_point::max();
};

}  // namespace ashlar
