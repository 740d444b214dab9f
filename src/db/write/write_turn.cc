#include "db/write/write_turn.h"

#include <algorithm>
#include <utility>

#include "base/anchor.h"

namespace ashlar {

WriteTurn::Holder WriteTurn::this_thread() {
  return reinterpret_cast<uintptr_t>(&anchor::thread);
}

bool WriteTurn::take(std::chrono::milliseconds time, Holder holder) {
  const uint64_t now = env_.monotonic_ns();
  uint64_t ends = ends_ns_.load();
  if (ends > now) return false;
  if (ends != 0) expire(std::exchange(ends, 0));
  if (now < next_ns_.load()) return false;
  const std::chrono::nanoseconds longest = std::min(time, kLongest);
  const auto lasts = static_cast<uint64_t>(longest.count());
  // Between the two, its last holder may still pass for this one.
  if (!ends_ns_.compare_exchange_strong(ends, now + lasts)) return false;
  holder_.store(holder);
  lasts_ns_.store(lasts);
  return true;
}

void WriteTurn::end(Holder holder) noexcept {
  if (holder_.load() == holder) ends_ns_.store(0);
}

void WriteTurn::end_and_rest(Holder holder) {
  const uint64_t ends = ends_ns_.load();
  if (ends == 0 || holder_.load() != holder) return;
  const uint64_t now = env_.monotonic_ns();
  const uint64_t lasts = lasts_ns_.load();
  const uint64_t unused = std::min(lasts, ends - std::min(ends, now));
  next_ns_.store(now + lasts - unused);
  end(holder);
}

uint64_t WriteTurn::wait_ns(Holder writer) {
  const uint64_t ends = ends_ns_.load();
  if (ends == 0 || holder_.load() == writer) return 0;
  const uint64_t now = env_.monotonic_ns();
  if (ends > now) return ends - now;
  expire(ends);
  return 0;
}

void WriteTurn::wait_for_others() {
  constexpr std::chrono::microseconds kPause{50};
  while (wait_ns(this_thread()) != 0) env_.sleep(kPause);
}

void WriteTurn::expire(uint64_t ends) {
  constexpr uint64_t kRest = 10;  // times the turn
  if (ends_ns_.compare_exchange_strong(ends, 0)) next_ns_.store(ends + kRest * lasts_ns_.load());
}

}  // namespace ashlar
