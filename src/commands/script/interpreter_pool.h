// The Lua states of a server.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <mutex>

#include "commands/script/interpreter.h"

namespace ashlar::redis::script_commands {

// The writers take turns at one state. A script on a worker may wait for a writer or for another
// worker's locks, so it has a state to itself: one of several small ones, which together have the
// memory of one script, or a large one if it runs alone. A state takes no memory until it is used.
//
// Threads: any.
class InterpreterPool {
 public:
  struct Lease {
    Interpreter* operator->() const { return interpreter; }

    Interpreter* interpreter = nullptr;
    std::unique_lock<std::mutex> turn;
  };

  // `limits` must outlive it.
  explicit InterpreterPool(const ScriptLimits* limits);

  // kTooLarge if all small states are in use: the command then has to run again, alone.
  Result<Lease> lease(const Call& call);
  // Stops the running scripts. False if there is none.
  bool kill();
  // Each state drops its compiled scripts before its next use.
  void forget_scripts() { ++generation_; }

 private:
  struct State {
    State(const ScriptLimits* limits, std::size_t divisor) : interpreter(limits, divisor) {}

    std::mutex turn;
    Interpreter interpreter;
    uint64_t generation = 0;
  };

  Lease hand_out(State& state, std::unique_lock<std::mutex> turn) const;

  State writers_;
  State large_;
  std::deque<State> small_;
  std::atomic<uint64_t> generation_{0};
};

}  // namespace ashlar::redis::script_commands
