// Builds the rank indexes (types/rank_index.h) that a shard's `rank_requests` ask for.
#pragma once

#include "env/serial_queue.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Works in short commits, between which the writer has its turn. The sets take turns too. A replica
// gets its primary's commits instead.
class RankBuilder {
 public:
  RankBuilder(ServerState* server, Shard* shard);
  ~RankBuilder();

 private:
  void step();
  // Returns whether the set needs another step.
  Result<bool> extend(Key key);

  ServerState& server_;
  Shard& shard_;
  SerialQueue queue_;
};

}  // namespace ashlar::redis
