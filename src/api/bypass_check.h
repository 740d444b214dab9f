// Finds transactions that commit unused because their thread wrote through the database instead.
#pragma once

#include <atomic>
#include <cstdint>

#include "ashlar/transaction.h"
#include "txn/transaction_state.h"

namespace ashlar {

// Warns once for its database.
//
// Ownership: the logger must outlive it, and it must outlive its transactions.
// Threads:   any.
class BypassCheck {
 public:
  explicit BypassCheck(const Logger& logger) : logger_(logger) {}

  Transaction begin(Engine& engine, const TransactionOptions& options,
                    const WriteCompanionSource* indexes);
  // Records that the calling thread writes outside any transaction.
  void note_direct_write() const { last_write_ = {this, last_write_.number + 1}; }

 private:
  class CheckedTransaction;
  struct DirectWrite {
    const BypassCheck* database;
    uint64_t number;
  };

  static inline thread_local constinit DirectWrite last_write_{};
  const Logger& logger_;
  std::atomic<bool> has_warned_{false};
};

}  // namespace ashlar
