// Runs a guest's call on a backend of the holder.
#pragma once

#include "api/engine_transaction.h"
#include "connect/call.h"
#include "connect/holder_backend.h"

namespace ashlar::sharing {

// Not for writes, which need a receipt, nor for kLease.
Result<Answer> execute(HolderBackend& database, const Call& call);
// For a write other than kCommit.
Result<Answer> execute(EngineTransaction& transaction, const Call& call);

}  // namespace ashlar::sharing
