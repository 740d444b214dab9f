// What is tried for a write that has found the disk full, before it is refused.
#pragma once

#include <atomic>
#include <cstdint>

#include "db/background/reclaimer.h"
#include "db/write/space_request.h"

namespace ashlar {

// A commit that frees space waits for as long as purges make progress. Any other write waits for a
// few seconds, and not at all if another has just been refused: clients that keep retrying must not
// hold up the deletions that are queued behind them.
//
// Threads: any but those of flushes and compactions. The caller holds no lock of the engine.
class SpaceSearch {
 public:
  struct Parts {
    const EngineContext& context;
    const Counters& counters;
    const Health& health;
    TaskRunner& tasks;
    MemoryManager& memory;
    LogRetention& log;
    JobRunner& jobs;
    Scheduler& scheduler;
    const LogMaintenance& log_maintenance;
    Reclaimer& reclaimer;
  };

  explicit SpaceSearch(const Parts& parts) : parts_(parts) {}

  // Takes the next step, after which the write is worth retrying. False if none is left.
  bool advance(SpaceRequest* request);
  // Takes all steps that free space, although no write asks for it.
  void release_all();
  // Frees space if the next opening would lack it.
  void keep_room_for_opening();

 private:
  bool advance_deletion(SpaceRequest* request);
  bool advance_set(SpaceRequest* request);
  bool flush_releases_segment() const;
  void flush();
  void renew_reserve(const SpaceRequest& request, bool is_last_resort);

  const Parts parts_;
  // Of the last search that failed for a set.
  std::atomic<uint64_t> refusing_until_ns_{0};
  std::atomic<SequenceNumber> refused_range_deletion_{0};
};

}  // namespace ashlar
