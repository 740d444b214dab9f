// What the writer keeps from one batch to the next.
#pragma once

#include <cstddef>
#include <deque>
#include <string>

#include "ashlar/status.h"
#include "base/entry.h"
#include "commands/core/watch_table.h"
#include "server/run/key_observer.h"
#include "server/run/waiters.h"
#include "server/state/server_state.h"

namespace ashlar::redis {

// Waits for Tunables::sync_replicas. The error is one that is_uncertain().
Status confirm_with_replicas(const ServerState& server, uint64_t sequence);

// Threads: the writer.
struct WriterState {
  WriterState(ServerState* of, Shard* shard, PubSub* pubsub)
      : server(*of), keys(of, shard, pubsub) {}

  // Tells watchers and waiters of a transaction's writes, from its `first` on.
  void note_writes(const TransactionState& transaction, std::size_t first);
  void note_write(EntryKind kind, std::string_view key, std::string_view value);

  // Commits. If the writes may or may not have taken effect, the error is one that is_uncertain().
  //
  // [SRV-3] No other error is returned for writes that reached the WAL.
  Status commit(TransactionState& transaction);
  // Call it before a batch begins. A commit that is in the WAL but could not be synced is not
  // visible yet, so a batch must not build on what it reads; this tries the sync again.
  void settle(Engine& engine);

  const ServerState& server;
  uint64_t batch_count = 0;
  WatchTable watches;
  Waiters waiters;
  KeyObserver keys;
  // Written since their waiters were last served.
  std::deque<std::string> ready_keys;
  // Not ok while such a commit is pending; every commit is then refused with it.
  Status unsettled;
};

}  // namespace ashlar::redis
