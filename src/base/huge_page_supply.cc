#include "base/huge_page_supply.h"

#include <algorithm>

namespace ashlar {
namespace {

using std::chrono::milliseconds;

constexpr HugePageSupply::Clock::duration kShortestPause = milliseconds(100);
constexpr HugePageSupply::Clock::duration kLongestPause = milliseconds(6400);

}  // namespace

HugePageSupply& HugePageSupply::of_system(bool in_order) {
  static HugePageSupply used_at_random(kWorthAtRandom);
  static HugePageSupply used_in_order(kWorthInOrder);
  return in_order ? used_in_order : used_at_random;
}

void HugePageSupply::compare_with(Clock::duration small_pages) {
  samples_.fetch_add(1, std::memory_order_relaxed);
  if (small_pages <= Clock::duration::zero()) return;
  const Clock::rep before = small_pages_.load(std::memory_order_relaxed);
  const Clock::rep quickest =
      before == 0 ? small_pages.count() : std::min(before, small_pages.count());
  small_pages_.store(quickest, std::memory_order_relaxed);
  slow_.store(
      std::clamp<Clock::duration>(worth_ * Clock::duration(quickest), kSlow, kSlowest).count(),
      std::memory_order_relaxed);
}

void HugePageSupply::note(Clock::duration took, Clock::time_point now) {
  if (!is_slow(took)) {
    pause_.store(0, std::memory_order_relaxed);
    return;
  }
  const Clock::duration pause = std::clamp(
      2 * Clock::duration(pause_.load(std::memory_order_relaxed)), kShortestPause, kLongestPause);
  pause_.store(pause.count(), std::memory_order_relaxed);
  not_before_.store((now + pause).time_since_epoch().count(), std::memory_order_relaxed);
}

}  // namespace ashlar
