// A Transaction or Snapshot whose counterpart is in another process.
#pragma once

#include <memory>

#include "remote/endpoint.h"
#include "remote/process_owned.h"

namespace ashlar::remote {

using Counterpart = std::shared_ptr<rpc::Delegate>;

// Answers every call with the failure.
Counterpart failed_counterpart(Status failure);

// The counterpart gets kCommit or kRollback once, and no call after that. Only with
// `may_queue` does it get kReplace, and calls that are queued.
Transaction make_transaction(Counterpart counterpart, const TransactionOptions& options,
                             bool may_queue = false);
// Null unless make_transaction() made the transaction.
Counterpart counterpart_of(const Transaction& transaction);

// The failure of a transaction whose counterpart is gone. One that stands for a snapshot cannot be
// run again.
StatusCode code_of_loss(const TransactionOptions& options);

// Whether each fetched row can make the transaction conflict.
inline bool validates_reads(const TransactionOptions& options) {
  return !options.read_only && options.isolation == Isolation::kSerializable;
}

struct RemoteSnapshot {
  explicit RemoteSnapshot(Counterpart reader) : counterpart(std::move(reader)) {}

  ProcessOwned<Counterpart> counterpart;
  // Identifies the database that took the snapshot, even after that has been closed.
  std::shared_ptr<const void> database;
};

Snapshot make_snapshot(Counterpart counterpart, uint64_t sequence);
// Null unless make_snapshot() made the snapshot.
RemoteSnapshot* remote_part(const Snapshot& snapshot);

}  // namespace ashlar::remote
