// What a Database from connect() has in place of an engine. The layer `connect` implements it.
#pragma once

#include "api/direct_gate.h"
#include "api/thread_transactions.h"
#include "txn/delegate.h"

namespace ashlar::rpc {

// run() and scan() honour the call's snapshot and the calling thread's transaction.
//
// Threads: any.
class DatabaseDelegate : public Delegate {
 public:
  // The database in this process on which such a call can run directly, if there is one.
  virtual DirectGate::Use direct_reader(const Snapshot* snapshot) = 0;
  virtual DirectGate::Use direct_scanner(const Snapshot* snapshot) = 0;
  virtual DirectGate::Use direct_writer() = 0;
  virtual ThreadTransactions& bound() = 0;

  // These mean the same as in Database. A transaction or snapshot that could not be opened returns
  // that failure from each call.
  virtual Transaction begin(const TransactionOptions& options, const Attempt& attempt) = 0;
  // As begin(), but returns that failure at once.
  virtual Result<Transaction> try_begin(const TransactionOptions& options,
                                        const Attempt& attempt) = 0;
  virtual Snapshot snapshot() = 0;
  virtual Result<ChangeFeed> changes(const ChangeOptions& options) = 0;
  virtual const std::string& path() const = 0;
  virtual Status close() = 0;
};

}  // namespace ashlar::rpc
