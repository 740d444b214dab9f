// What lies between the attempts of a transaction that met others.
#pragma once

#include "db/engine.h"
#include "txn/delegate.h"

namespace ashlar {

// Ownership: the engine must outlive it.
// Threads:   that which made it.
class BackOff {
 public:
  explicit BackOff(Engine& engine) : engine_(&engine) {}
  // Exactly one of the two is null.
  BackOff(Engine* engine, rpc::Delegate* delegate) : engine_(engine), delegate_(delegate) {}
  // Whichever way the attempts have ended, nobody waits for them any more.
  ~BackOff() {
    if (conflicts_ > 0) end_turn();
  }
  BackOff(const BackOff&) = delete;
  BackOff& operator=(const BackOff&) = delete;

  // To be called behind each that met another transaction. Waits, at most 20 ms at a time, and from
  // the fifth time on has others wait for this thread's next commit (db/write/write_turn.h).
  void pause();
  int conflicts() const { return conflicts_; }

 private:
  void end_turn() noexcept;

  Engine* const engine_;
  rpc::Delegate* const delegate_ = nullptr;
  int conflicts_ = 0;
};

}  // namespace ashlar
