#include "api/retry_policy.h"

#include <algorithm>

#include "api/back_off.h"

namespace ashlar {
namespace {

using std::chrono::microseconds;

// Thousands of asynchronous tasks may compete, so the range of a pause grows with the number of
// rivals. Each one adds a step for each conflict, up to the maximum, until their attempts fit.
constexpr microseconds kSpreadStep{2'000};
constexpr microseconds kMaximumSpread{20'000};

}  // namespace

RetryPolicy::~RetryPolicy() {
  if (conflicts_ > 0 && rivals_ != nullptr) --*rivals_;
}

api::Attempt RetryPolicy::begin() {
  if (is_connected_ || conflicts_ > 0) begun_ns_ = env_.monotonic_ns();
  const bool is_last = conflicts_ >= retries_;
  // On a gateway the reads of attempts 0 and 1 may conflict, which those of the last one must not.
  return {is_last && conflicts_ < 2 ? -1 : conflicts_, true, !is_last};
}

std::optional<microseconds> RetryPolicy::after_conflict() {
  if (conflicts_ >= retries_) return std::nullopt;
  if (++conflicts_ == 1 && rivals_ != nullptr) ++*rivals_;
  const microseconds attempt(begun_ns_ != 0 ? (env_.monotonic_ns() - begun_ns_) / 1000 + 1 : 0);
  const int others = rivals_ != nullptr ? *rivals_ - 1 : 0;
  spread_ = std::min(std::max(attempt, 2 * spread_),
                     others * std::min(conflicts_ * kSpreadStep, kMaximumSpread));
  microseconds spread = spread_;
  // Rivals in other processes take as long as this attempt, so an earlier retry would only compete
  // with them for the processors.
  if (is_connected_ && turn_after(conflicts_).count() == 0)
    spread = std::max(spread, std::min(attempt * (1 << conflicts_), kMaximumSpread));
  const microseconds pause = pause_after(conflicts_, env_);
  if (spread.count() == 0) return pause;
  return pause + microseconds(env_.random() % static_cast<uint64_t>(spread.count()));
}

}  // namespace ashlar
