#include "commands/script/interpreter_pool.h"

#include <utility>

namespace ashlar::redis::script_commands {

InterpreterPool::InterpreterPool(const ScriptLimits* limits)
    : writers_(limits, 1), large_(limits, 1) {
  constexpr std::size_t kSmallStates = 8;
  while (small_.size() < kSmallStates) small_.emplace_back(limits, kSmallStates);
}

Result<InterpreterPool::Lease> InterpreterPool::lease(const Call& call) {
  if (call.concurrency != Concurrency::kSharedWorker) {
    State& state = call.concurrency == Concurrency::kWriter ? writers_ : large_;
    return hand_out(state, std::unique_lock(state.turn));
  }
  for (State& state : small_) {
    std::unique_lock turn(state.turn, std::try_to_lock);
    if (turn.owns_lock()) return hand_out(state, std::move(turn));
  }
  return Status::too_large("too many scripts are running");
}

InterpreterPool::Lease InterpreterPool::hand_out(State& state,
                                                 std::unique_lock<std::mutex> turn) const {
  const uint64_t generation = generation_;
  if (std::exchange(state.generation, generation) != generation) state.interpreter.forget_scripts();
  return {&state.interpreter, std::move(turn)};
}

bool InterpreterPool::kill() {
  bool has_killed = writers_.interpreter.kill();
  has_killed = large_.interpreter.kill() || has_killed;
  for (State& state : small_) has_killed = state.interpreter.kill() || has_killed;
  return has_killed;
}

}  // namespace ashlar::redis::script_commands
