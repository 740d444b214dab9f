// A transact() inside a transaction.
#pragma once

#include <functional>

#include "ashlar/transaction.h"

namespace ashlar {

// A second handle of a transaction, which does not end it. The first one may be moved meanwhile.
class TransactionAlias {
 public:
  explicit TransactionAlias(const Transaction& original);
  ~TransactionAlias();
  TransactionAlias(const TransactionAlias&) = delete;
  TransactionAlias& operator=(const TransactionAlias&) = delete;

  Transaction& get() { return alias_; }

 private:
  Transaction alias_{nullptr};
};

// Gives `body` a handle that stands for a savepoint in `outer`: its commit keeps the writes for the
// outer commit, and its rollback or destruction undoes them. It commits if the body returns ok.
//   kInvalidArgument  the options ask for immediate uniqueness, which `outer` lacks.
Status run_nested(Transaction& outer, const TransactionOptions& options,
                  const std::function<Status(Transaction&)>& body);

// For Transaction: ends such a handle.
void end_nested(Transaction& nested, bool keeps_writes);

}  // namespace ashlar
