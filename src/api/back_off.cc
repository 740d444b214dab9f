#include "api/back_off.h"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace ashlar {
namespace {

constexpr int kConflictsBeforeTurn = 5;

}  // namespace

// Random, so that transactions that met once do not meet again (as in Ethernet's back-off). It
// grows fast, because a pause that is shorter than the winner's commit only wastes an attempt.
std::chrono::microseconds pause_after(int conflicts, Env& env) {
  constexpr uint64_t kLongestPauseUs = 20'000;
  const uint64_t limit =
      std::min(kLongestPauseUs, uint64_t{10} << (3 * std::clamp(conflicts, 0, 4)));
  return std::chrono::microseconds(env.random() % limit);
}

// An attempt that takes longer needs a longer turn.
std::chrono::milliseconds turn_after(int conflicts) {
  if (conflicts < kConflictsBeforeTurn) return {};
  return std::chrono::milliseconds(1 << std::min(conflicts - kConflictsBeforeTurn, 9));
}

void BackOff::pause() {
  engine_.env().sleep(pause_after(++conflicts_, engine_.env()));
  engine_.go_first(turn_after(conflicts_));
}

}  // namespace ashlar
