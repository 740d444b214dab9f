// A Transaction or Snapshot whose counterpart is in another process.
#pragma once

#include <memory>

#include "remote/endpoint.h"

namespace ashlar::remote {

// A transaction in a holder or a server. It gets commit() or rollback() once, and no call after
// that.
class Counterpart : public Backend {
 public:
  // A write that keeps the expiry time of a key that exists.
  virtual Status replace(Bytes key, Bytes value) = 0;
  virtual Status savepoint(Bytes name) = 0;
  virtual Status rollback_to(Bytes name) = 0;
  virtual Status send_queue() = 0;
  virtual Status commit(bool needs_disk) = 0;
  virtual void rollback() = 0;

  bool may_queue_call = false;  // the present one; see remote/write_queue.h
};

std::shared_ptr<TransactionBackend> make_transaction(std::shared_ptr<Counterpart> counterpart,
                                                     const TransactionOptions& options,
                                                     bool may_queue);
// Null unless make_transaction() made the transaction.
Counterpart* counterpart_of(TransactionBackend& transaction);
Snapshot make_snapshot(std::shared_ptr<Backend> reader, uint64_t sequence);

// The failure of a transaction whose counterpart is gone. One that stands for a snapshot cannot be
// run again.
inline StatusCode code_of_loss(const TransactionOptions& options) {
  const bool is_snapshot = options.read_only && options.isolation == Isolation::kSnapshot;
  return is_snapshot ? StatusCode::kAborted : StatusCode::kConflict;
}

// Whether each fetched row can make the transaction conflict.
inline bool validates_reads(const TransactionOptions& options) {
  return !options.read_only && options.isolation == Isolation::kSerializable;
}

}  // namespace ashlar::remote
