// The thread that frees the space of large collections that were deleted, replaced or expired.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <span>
#include <thread>

#include "base/mutex.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Walks the owner records (types/sweep.h) whenever data has changed or expired since the last walk.
// While it finds nothing, it uses about 2 % of a core. A replica gets its primary's removals
// instead.
class Sweeper {
 public:
  Sweeper(ServerState* server, Shard* shard);
  ~Sweeper();

 private:
  void work();
  bool may_commit() const {
    return !shard_.is_following && !shard_.is_paused && !shard_.is_standby;
  }
  bool is_due() const;
  Status walk();
  // `excludes_batches`: the writer waits while it reads, so that a busy key cannot starve it.
  Status remove(std::span<const uint64_t> orphans, bool excludes_batches);
  // False if it is to stop.
  bool pause(std::chrono::nanoseconds time);

  ServerState& server_;
  Shard& shard_;
  // Of the last complete walk.
  uint64_t walked_sequence_ = UINT64_MAX;
  uint64_t first_expiry_ms_ = UINT64_MAX;

  Mutex mutex_;
  std::condition_variable stop_requested_;
  bool is_stopping_ ASHLAR_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace ashlar::redis
