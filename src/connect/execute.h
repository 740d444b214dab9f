// Runs a guest's call on a backend of the holder.
#pragma once

#include "api/engine_transaction.h"
#include "connect/call.h"
#include "connect/holder_backend.h"

namespace ashlar::sharing {

// Not for writes, which need a receipt.
Result<Answer> execute(HolderBackend& database, const Call& call);
Result<Answer> execute(EngineTransaction& transaction, const Call& call);
Scan open_cursor(Backend& backend, const Call& call);

}  // namespace ashlar::sharing
