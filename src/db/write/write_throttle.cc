#include "db/write/write_throttle.h"

#include <algorithm>

#include "compaction/picker.h"

namespace ashlar {

WriteThrottle::RunningFlush::RunningFlush(WriteThrottle& throttle, uint64_t start_ns,
                                          uint64_t memtable_bytes)
    : throttle_(throttle), interval_ns_(start_ns - throttle.flush_started_ns_.exchange(start_ns)) {
  throttle_.flushing_bytes_.store(memtable_bytes);
}

uint64_t WriteThrottle::RunningFlush::succeed() {
  const uint64_t now = throttle_.context_.env.monotonic_ns();
  const uint64_t duration_ns = std::max<uint64_t>(now - throttle_.flush_started_ns_.load(), 1);
  const Locked lock(throttle_.mutex_);
  throttle_.flush_bytes_per_second_ =
      throttle_.flushing_bytes_.load() * 1'000'000'000 / duration_ns;
  return duration_ns;
}

WriteThrottle::WriteThrottle(const EngineContext& context, const Counters& counters,
                             const MemoryPlan& plan, const VersionSet& versions,
                             const ViewPublisher& views)
    : context_(context),
      counters_(counters),
      plan_(plan),
      versions_(versions),
      views_(views),
      pacer_(context.env,
             [&context](uint64_t waited_us) {
               context.tell(
                   {.kind = Event::Kind::kWriteSlowed, .duration_us = waited_us, .message = {}});
             }),
      busy_readers_(context.env.processors()),
      flush_started_ns_(context.env.monotonic_ns()) {}

void WriteThrottle::stop_yielding_to_readers() {
  const Locked lock(mutex_);
  busy_readers_.ignore();
}

void WriteThrottle::update_debt() {
  uint64_t speed = 0;
  {
    const Locked lock(mutex_);
    speed = flush_bytes_per_second_;
    busy_readers_.look(counters_.gets, counters_.ranges, context_.env.last_monotonic_tick_ns());
  }
  // A flush that takes longer than the last one did is no faster than it has been so far.
  if (const uint64_t bytes = flushing_bytes_.load(); bytes > 0) {
    const uint64_t now = context_.env.monotonic_ns();
    const uint64_t elapsed = now - std::min(flush_started_ns_.load(), now);
    const uint64_t so_far = bytes * 1'000'000'000 / std::max<uint64_t>(elapsed, 1);
    speed = speed == 0 ? so_far : std::min(speed, so_far);
  }
  const auto view = views_.current();
  const int waiting = static_cast<int>(view->immutables.size());
  const double free_share = view->active->free_share();
  const auto version = versions_.current();
  const int excess_runs =
      static_cast<int>(version->runs.size()) - 2 * plan_.runs_before_distribution;
  // Waiting does not help against runs that can't be merged.
  const bool is_stuck = has_damaged_run(*version) || counters_.merges_lack_room.load();
  pacer_.set_debt(waiting, is_stuck ? 0 : excess_runs, speed, free_share);
}

}  // namespace ashlar
