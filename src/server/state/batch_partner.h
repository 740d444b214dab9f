// Work other than commands that shares the batches of a shard's writer.
#pragma once

#include "ashlar/status.h"

namespace ashlar {
class TransactionState;
}

namespace ashlar::redis {

class WatchTable;

// In a cluster it is the shard's part in transactions across shards.
//
// Threads: the writer, except that any may call has_work().
class BatchPartner {
 public:
  struct Share {
    bool needs_confirmation = false;  // of the leadership, even if nothing is written
    bool excludes_commands = false;
  };

  virtual ~BatchPartner() = default;
  virtual bool has_work() const = 0;
  // Before the commands of a batch that may wait for the disk. The caller tells the watches and the
  // blocked clients what was written.
  virtual Share begin_batch(TransactionState& transaction, WatchTable& watches) = 0;
  // After every batch, with the commit turn.
  virtual void end_batch(const Status& outcome, bool has_writes) = 0;
};

}  // namespace ashlar::redis
