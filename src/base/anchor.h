// The state that all copies of the library in one process must share.
//
// A program and its plug-ins may each link the static library. The dynamic linker binds each public
// function to the first module that has it, so the hidden internals of several modules can work on
// one database. These two variables are exported, and are therefore bound in the same way.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

#include "ashlar/call_scope.h"

namespace ashlar {

// Raise the version when these types, or what they point to, change after a release.
namespace anchor_v1 {

struct Process {
  std::once_flag epochs_are_made;
  void* epochs = nullptr;  // the Registry of base/epoch.cc
  std::atomic<unsigned> forks{0};
  std::atomic<uint64_t> newest_thread{0};
};

// It has no destructor, so it can be used after all destructors of a thread's end.
struct Thread {
  void* epoch_slot = nullptr;
  int epoch_depth = 0;
  bool epoch_slot_is_lent = false;  // for one guard: the thread is ending
  uint64_t number = 0;              // 0 until it is needed
  const CallScope* innermost_call_scope = nullptr;
};

[[gnu::visibility("default")]] extern constinit Process process;
[[gnu::visibility("default")]] extern thread_local constinit Thread thread;

}  // namespace anchor_v1

namespace anchor = anchor_v1;

}  // namespace ashlar
