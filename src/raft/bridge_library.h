// Loads libashlar_raft.so. Only a clustered server does, so nothing else needs Go.
#pragma once

#include <functional>

#include "ashlar/result.h"
#include "raft/bridge/ashlar_raft.h"

namespace ashlar::raft {

// Threads: any. The library is never unloaded, and the process must not fork without exec.
struct BridgeLibrary {
  // Looks beside the program, and in the library folder of its installation. kUnsupported says how
  // to build it.
  static Result<BridgeLibrary> load();

  // Runs `body` on a thread that Go has created, and waits for it. It must not throw.
  void run_on_go_thread(std::function<void()> body) const;

  ashlar_raft_run_function* run = nullptr;
  ashlar_raft_open_function* open = nullptr;
  ashlar_raft_call_function* call = nullptr;
  ashlar_raft_close_function* close = nullptr;
};

}  // namespace ashlar::raft
