#include "db/write/write_turn.h"

#include <algorithm>
#include <utility>

namespace ashlar {

void WriteTurn::take(std::chrono::milliseconds time) {
  const uint64_t now = env_.monotonic_ns();
  uint64_t ends = ends_ns_.load();
  if (ends > now) return;
  if (ends != 0) expire(std::exchange(ends, 0));
  if (now < next_ns_.load()) return;
  const std::chrono::nanoseconds longest = std::min(time, kLongest);
  const auto lasts = static_cast<uint64_t>(longest.count());
  // Between the two, its last holder may still pass for this one.
  if (ends_ns_.compare_exchange_strong(ends, now + lasts)) {
    holder_.store(std::this_thread::get_id());
    lasts_ns_.store(lasts);
  }
}

void WriteTurn::end_mine() noexcept {
  if (holder_.load() == std::this_thread::get_id()) ends_ns_.store(0);
}

void WriteTurn::wait_for_others() {
  constexpr std::chrono::microseconds kPause{50};
  if (holder_.load() == std::this_thread::get_id()) return;
  uint64_t ends = ends_ns_.load();
  for (; ends > env_.monotonic_ns(); ends = ends_ns_.load()) env_.sleep(kPause);
  if (ends != 0) expire(ends);
}

void WriteTurn::expire(uint64_t ends) {
  constexpr uint64_t kRest = 10;  // times the turn
  if (ends_ns_.compare_exchange_strong(ends, 0)) next_ns_.store(ends + kRest * lasts_ns_.load());
}

}  // namespace ashlar
