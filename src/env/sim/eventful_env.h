// A simulated world in which something happens while somebody is about to wait.
#pragma once

#include <functional>
#include <utility>

#include "env/sim/sim_env.h"

namespace ashlar {

// Whoever waits for the disk looks at the clock first, behind his commit. So tests need no threads
// for what others do meanwhile.
//
// Threads: one at a time.
class EventfulEnv : public SimEnv {
 public:
  using SimEnv::SimEnv;
  uint64_t monotonic_ns() override {
    const uint64_t now = SimEnv::monotonic_ns();
    if (next_event) std::exchange(next_event, nullptr)();
    return now;
  }

  // Happens once, just behind the next look at the clock.
  std::function<void()> next_event;
};

}  // namespace ashlar
