#include "api/back_off.h"

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/best_effort.h"
#include "env/posix/posix_env.h"

namespace ashlar {
namespace {

constexpr int kPatience = 4;

}  // namespace

// Random, so that transactions that met once do not meet again (as in Ethernet's back-off).
void BackOff::pause() {
  constexpr uint64_t kLongestPauseUs = 20'000;
  const int before = conflicts_++;
  const uint64_t limit = std::min(kLongestPauseUs, uint64_t{20} << std::min(before, 12));
  Env& env = engine_ != nullptr ? engine_->env() : *real_env();
  env.sleep(std::chrono::microseconds(env.random() % limit));
  if (before < kPatience) return;
  // An attempt that takes longer needs a longer turn.
  const std::chrono::milliseconds turn(1 << std::min(before - kPatience, 9));
  if (engine_ != nullptr) return engine_->go_first(turn);
  (void)delegate_->perform({.method = rpc::Method::kGoFirst, .number = turn.count()});
}

void BackOff::end_turn() noexcept {
  if (engine_ != nullptr) return engine_->end_turn();
  if (conflicts_ <= kPatience) return;
  best_effort([this] { (void)delegate_->perform({.method = rpc::Method::kGoFirst}); });
}

}  // namespace ashlar
