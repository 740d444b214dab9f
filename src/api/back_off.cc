#include "api/back_off.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

namespace ashlar {
namespace {

constexpr int kConflictsBeforeTurn = 5;
constexpr uint64_t kLongestPauseUs = 20'000;

}  // namespace

// Random, so that transactions that met once do not meet again (as in Ethernet's back-off). It
// grows fast, because a pause that is shorter than the winner's commit only wastes an attempt.
std::chrono::microseconds pause_after(int conflicts, Env& env) {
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
  const std::chrono::milliseconds turn = turn_after(conflicts_);
  engine_.go_first(turn.count() > 0 ? std::max(turn, needed_turn_) : turn);
}

Status BackOff::check_query_retry(uint64_t begun_ns) {
  constexpr int kMaximumConflicts = 100;
  // An attempt that is longer than any turn commits only by luck.
  constexpr int kMinimumLongAttempts = 2;
  constexpr std::chrono::seconds kLongAttemptsTimeout{5};
  const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::nanoseconds(engine_.env().monotonic_ns() - begun_ns));
  needed_turn_ = 2 * time;
  attempts_time_ += time;
  const bool is_hopeless = time > WriteTurn::kLongest && ++long_attempts_ >= kMinimumLongAttempts &&
                           attempts_time_ >= kLongAttemptsTimeout;
  if (conflicts_ < kMaximumConflicts && !is_hopeless) return {};
  return Status::conflict("other commits changed the query's documents during each of " +
                          std::to_string(conflicts_ + 1) +
                          " attempts, and nothing was written; use in_batches (CLI: --in-batches), "
                          "or an index that narrows the query");
}

}  // namespace ashlar
