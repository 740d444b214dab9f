#include "db/write/busy_readers.h"

#include <algorithm>
#include <bit>

namespace ashlar {
namespace {

constexpr uint64_t kBetweenLooksNs = 5'000'000;
// A thread that gets as often, whatever it finds, needs most of a processor, or would like to have
// it: a get takes one or two microseconds beside a writer.
constexpr uint64_t kGetsPerMillisecond = 100;
constexpr uint64_t kGetsPerRange = 4;  // in time
// What a writer at full speed keeps busy: itself and, on the whole, two threads behind it.
constexpr unsigned kThreadsForWriting = 3;

}  // namespace

void BusyReaders::look(const ShardedCounter& gets, const ShardedCounter& ranges, uint64_t now_ns) {
  const uint64_t elapsed_ns = now_ns - std::min(seen_ns_, now_ns);
  if (is_ignored_ || elapsed_ns < kBetweenLooksNs) return;
  seen_ns_ = now_ns;
  const uint64_t enough = elapsed_ns / 1'000'000 * kGetsPerMillisecond;
  uint32_t busy = 0;
  for (unsigned shard = 0; shard < ShardedCounter::kShards; ++shard) {
    const uint64_t total = gets.of_shard(shard) + kGetsPerRange * ranges.of_shard(shard);
    if (total - seen_[shard] >= enough) busy |= uint32_t{1} << shard;
    seen_[shard] = total;
  }
  busy_.store(busy, std::memory_order_relaxed);
}

void BusyReaders::ignore() {
  is_ignored_ = true;
  busy_.store(0, std::memory_order_relaxed);
}

bool BusyReaders::others_lack_processors(uint32_t busy) const {
  const uint32_t mine = uint32_t{1} << ShardedCounter::this_thread_shard();
  const auto others = static_cast<unsigned>(std::popcount(busy & ~mine));
  return others > 0 && others + kThreadsForWriting > processors_;
}

}  // namespace ashlar
