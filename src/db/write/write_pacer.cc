#include "db/write/write_pacer.h"

#include <algorithm>

#include "base/limits.h"

namespace ashlar {
namespace {

// Slices are short, unless longer ones make the difference that fewer than one write in a thousand
// sleeps: a slice is to have the delays of so many at least, and a long one gets more if it can.
constexpr uint64_t kLeastWritesPerSlice = 1500;
constexpr uint64_t kWritesPerLongSlice = 2500;
constexpr uint64_t kShortSliceNs = 2'000'000;
constexpr uint64_t kLongestSliceNs = 12'000'000;
constexpr uint64_t kLongestDelayNs = 5'000'000;  // for one write, however large
// Who takes longer to owe a slice takes little of the processors and the disk: it is forgotten.
constexpr uint64_t kSlowlyOwedNs = 100'000'000;
constexpr uint64_t kBetweenTellingNs = 1'000'000'000;
// Writers are slowed once this many memtables wait: from then on they write as fast as memtables
// are flushed, and a little less.
constexpr int kMemtablesBeforePacing = kMaximumImmutableMemtables;
// The flush may take longer than its speed says: the end of the last memtable is filled ever more
// slowly, down to this share of that speed.
constexpr double kShareFilledSlowly = 0.4;
constexpr double kSlowestPace = 1.0 / 32;
// Writers are also slowed by this much for each excess run, squared.
constexpr uint64_t kPicosecondsPerRun = 3'000;
// About what logging, ordering, flushing and merging take of a processor.
constexpr uint64_t kBackgroundNsPerRecord = 700;
constexpr uint64_t kBackgroundPicosecondsPerByte = 500;

uint64_t slice_ns(uint64_t delay_ns) {
  const uint64_t needed = delay_ns * kLeastWritesPerSlice;
  if (needed <= kShortSliceNs || needed > kLongestSliceNs) return kShortSliceNs;
  return std::min(delay_ns * kWritesPerLongSlice, kLongestSliceNs);
}

}  // namespace

void WritePacer::set_debt(int waiting_memtables, int excess_runs, uint64_t flush_bytes_per_second,
                          double free_share) {
  uint64_t cost = 0;
  if (waiting_memtables >= kMemtablesBeforePacing && flush_bytes_per_second > 0) {
    const double pace = std::clamp(free_share / kShareFilledSlowly, kSlowestPace, 1.0);
    cost = static_cast<uint64_t>(1.1e12 / (pace * static_cast<double>(flush_bytes_per_second)));
  }
  if (excess_runs > 0) {
    const auto excess = static_cast<uint64_t>(excess_runs);
    cost = std::max(cost, excess * excess * kPicosecondsPerRun);
  }
  picoseconds_per_byte_.store(cost, std::memory_order_relaxed);
}

uint64_t WritePacer::pace(uint64_t bytes, uint64_t records, bool readers_wait) {
  const uint64_t cost = picoseconds_per_byte_.load(std::memory_order_relaxed);
  if (cost == 0 && !readers_wait) return 0;
  // Sleeps side by side hold up the writers no longer than one of them does.
  uint64_t due = bytes * cost / 1000 * (1 + sleepers_.load(std::memory_order_relaxed));
  if (readers_wait) {
    due = std::max(due,
                   records * kBackgroundNsPerRecord + bytes * kBackgroundPicosecondsPerByte / 1000);
  }
  uint64_t owed = owed_ns_.fetch_add(due, std::memory_order_relaxed) + due;
  const uint64_t slice = slice_ns(due);
  if (owed < slice) return 0;
  owed =
      std::min(owed_ns_.exchange(0, std::memory_order_relaxed), std::max(slice, kLongestDelayNs));
  const uint64_t now = env_.last_monotonic_tick_ns();
  const uint64_t before = last_slice_ns_.exchange(now, std::memory_order_relaxed);
  if (now - std::min(before, now) > kSlowlyOwedNs) return 0;
  const uint64_t microseconds = owed / 1000;
  if (microseconds == 0) return 0;
  sleepers_.fetch_add(1, std::memory_order_relaxed);
  env_.sleep(std::chrono::microseconds(microseconds));
  sleepers_.fetch_sub(1, std::memory_order_relaxed);
  slept_us_.fetch_add(microseconds, std::memory_order_relaxed);
  if (tell_) tell_now_and_then();
  return microseconds;
}

void WritePacer::tell_now_and_then() {
  const uint64_t now = env_.last_monotonic_tick_ns();
  uint64_t next = next_told_ns_.load(std::memory_order_relaxed);
  if (now < next || !next_told_ns_.compare_exchange_strong(next, now + kBetweenTellingNs)) return;
  const uint64_t slept = slept_us();
  const uint64_t told = told_us_.exchange(slept);
  if (slept > told) tell_(slept - told);
}

}  // namespace ashlar
