// Frees the space of large collections that were deleted, replaced or expired, and of the
// expired fields of hashes.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>

#include "env/serial_queue.h"
#include "server/run/rank_builder.h"
#include "server/state/server_state.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {

// Lets keys expire again on a server whose clock, or whose predecessor's, was ahead. The caller
// has a lease or the writer's role, and not the commit turn.
void correct_expiry_clock(ServerState& server, Shard& shard);

// Walks the owner records (types/sweep.h) whenever data has changed or expired since the last walk.
// While it finds nothing, it uses about 2 % of a core. A replica gets its primary's removals
// instead. It owns the shard's RankBuilder.
class Sweeper {
 public:
  Sweeper(ServerState* server, Shard* shard);

 private:
  struct Walk {
    uint64_t opening = 0;  // see Shard::openings
    uint64_t sequence = UINT64_MAX;
    uint64_t first_expiry_ms = UINT64_MAX;
    uint64_t next_id = 0;
    uint64_t first_new_id = 0;  // when it began
  };

  void schedule(std::chrono::nanoseconds delay);
  // Returns the pause before the next step.
  std::chrono::nanoseconds step();
  // False also during CLIENT PAUSE.
  bool may_commit() const;
  bool is_due() const;
  // Whether enough ids were taken to pay for one more survey at full speed.
  bool spend_new_ids(const Walk& walk);
  // Surveys the next owner records. Returns whether it found work.
  Result<bool> advance(Walk* walk);
  Status remove(std::span<const uint64_t> orphans);

  ServerState& server_;
  Shard& shard_;
  Walk completed_;
  std::optional<Walk> current_;
  uint64_t spent_id_ = shard_.ids.peek();
  StatusCode logged_ = StatusCode::kOk;
  RankBuilder rank_builder_;
  SerialQueue queue_;
};

}  // namespace ashlar::redis
