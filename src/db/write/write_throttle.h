// Throttles writers by how far flushes and compactions lag.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/mutex.h"
#include "db/core/counters.h"
#include "db/core/engine_context.h"
#include "db/memory/memory_plan.h"
#include "db/write/busy_readers.h"
#include "db/write/commit.h"
#include "db/write/write_pacer.h"
#include "read/view_publisher.h"
#include "version/version_set.h"

namespace ashlar {

// Measures the backlog and the flush speed, and sets the WritePacer's delay from them.
//
// Threads: any; one flush at a time.
class WriteThrottle {
 public:
  // Lives as long as a flush runs.
  class RunningFlush {
   public:
    RunningFlush(WriteThrottle& throttle, uint64_t start_ns, uint64_t memtable_bytes);
    ~RunningFlush() { throttle_.flushing_bytes_.store(0); }
    RunningFlush(const RunningFlush&) = delete;
    RunningFlush& operator=(const RunningFlush&) = delete;

    // Since the previous flush started, or the database was opened.
    uint64_t interval_ns() const { return interval_ns_; }
    // Records the flush's speed and returns its duration in nanoseconds.
    uint64_t succeed();

   private:
    WriteThrottle& throttle_;
    const uint64_t interval_ns_;
  };

  WriteThrottle(const EngineContext& context, const Counters& counters, const MemoryPlan& plan,
                const VersionSet& versions, const ViewPublisher& views);

  // Sleeps if this commit makes a delay due. Not to be called with a lock held.
  void pace(const Commit& commit) {
    pacer_.pace(Memtable::record_bytes(commit.bytes().size(), commit.count()), commit.count(),
                busy_readers_.lack_processors());
  }
  // Whether pace() may sleep on the calling thread now.
  bool is_active() const { return pacer_.may_sleep(busy_readers_.lack_processors()); }
  // To be called when the backlog may have changed.
  void update_debt();

  // From now on writers do not sleep to leave a core to readers (decision 0023). For a host such as
  // a server, whose one writer serves the same clients as its readers.
  void stop_yielding_to_readers();

  // Counts a write stall.
  void add_wait_us(uint64_t microseconds) { pacer_.add_wait_us(microseconds); }
  uint64_t slept_us() const { return pacer_.slept_us(); }

 private:
  const EngineContext& context_;
  const Counters& counters_;
  const MemoryPlan& plan_;
  const VersionSet& versions_;
  const ViewPublisher& views_;

  WritePacer pacer_;
  BusyReaders busy_readers_;  // look() with mutex_; writers read it without
  Mutex mutex_;
  uint64_t flush_bytes_per_second_ ASHLAR_GUARDED_BY(mutex_) = 0;
  std::atomic<uint64_t> flush_started_ns_;   // the last one; before the first, when it was opened
  std::atomic<uint64_t> flushing_bytes_{0};  // of the memtable that is being flushed; 0: none is
};

}  // namespace ashlar
