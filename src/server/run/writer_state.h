// What the writer keeps from one batch to the next.
#pragma once

#include <cstddef>
#include <deque>
#include <string>

#include "ashlar/status.h"
#include "commands/core/watch_table.h"
#include "server/run/waiters.h"

namespace ashlar::redis {

// Threads: the writer.
struct WriterState {
  // Tells watchers and waiters of a transaction's writes, from its `first` on.
  void note_writes(const TransactionState& transaction, std::size_t first);

  // Commits. If the writes may or may not have taken effect, the error is one that is_uncertain().
  //
  // [SRV-3] No other error is returned for writes that reached the WAL.
  Status commit(TransactionState& transaction);
  static bool is_uncertain(const Status& status);
  // Call it before a batch begins. A commit that is in the WAL but could not be synced is not
  // visible yet, so a batch must not build on what it reads; this tries the sync again.
  void settle(Engine& engine);

  uint64_t batch_count = 0;
  WatchTable watches;
  Waiters waiters;
  // Written since their waiters were last served.
  std::deque<std::string> ready_keys;
  // Not ok while such a commit is pending; every commit is then refused with it.
  Status unsettled;
};

}  // namespace ashlar::redis
