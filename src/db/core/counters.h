// What the engine has done since it was opened.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/latency_histogram.h"
#include "base/sharded_counter.h"

namespace ashlar {

// Statistics report them, and background work uses them to tell whether the database is idle.
//
// Threads: any.
struct Counters {
  // Since the last idle check was scheduled.
  bool nobody_writes() const { return commits.load() == commits_at_idle_check.load(); }

  ShardedCounter gets;
  ShardedCounter ranges;
  LatencyHistogram get_latency;
  LatencyHistogram set_latency;
  std::atomic<uint64_t> commits{0};
  std::atomic<uint64_t> conflicts{0};
  std::atomic<uint64_t> user_bytes{0};
  std::atomic<uint64_t> deleting_operations{0};  // of the commits that delete single keys
  // The sequences of the newest commits that deleted a single key, and a range.
  std::atomic<uint64_t> last_deletion{0};
  std::atomic<uint64_t> last_range_deletion{0};
  std::atomic<uint64_t> bytes_at_opening{0};  // in memtables, SSTables and value files
  std::atomic<uint64_t> flush_bytes{0};
  std::atomic<uint64_t> merge_bytes_read{0};
  std::atomic<uint64_t> merge_bytes_written{0};
  std::atomic<uint64_t> flushes{0};
  std::atomic<uint64_t> merges{0};
  std::atomic<uint64_t> commits_at_idle_check{0};
  std::atomic<bool> merge_running{false};
  // A compaction has found the disk full, and none has succeeded since.
  std::atomic<bool> merges_lack_room{false};
};

}  // namespace ashlar
