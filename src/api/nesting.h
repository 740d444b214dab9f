// A transact() inside a transaction.
#pragma once

#include <functional>
#include <string>

#include "api/backend.h"

namespace ashlar::api {

// Gives `body` a handle that stands for a savepoint in `outer`: its commit keeps the writes for the
// outer commit, and its rollback or destruction undoes them. It commits if the body returns ok.
//   kInvalidArgument  the options ask for immediate uniqueness, which `outer` lacks.
Status run_nested(TransactionBackend& outer, const TransactionOptions& options,
                  const std::function<Status(Transaction&)>& body);
// The rollback of such a handle.
void undo_nested(TransactionBackend& outer, uint32_t depth);

// The savepoints of a nested transaction are apart from those around it. The outermost handle, of
// depth 0, stands for the innermost transaction, as the calls on the database do.
std::string savepoint_name(Bytes name, const TransactionBackend& outer, uint32_t depth = 0);

}  // namespace ashlar::api
