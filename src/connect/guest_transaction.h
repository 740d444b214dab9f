// A guest's transaction runs on a lease, and commits in one trip to the holder.
#pragma once

#include <memory>

#include "connect/holder_backend.h"
#include "connect/lease.h"
#include "connect/receipts.h"

namespace ashlar::sharing {

// In the guest. `durability` is for options that name none. `turn` is that of kTakeTurn, or 0. The
// slots must outlive the transaction's end.
Result<std::shared_ptr<TransactionBackend>> begin_on_lease(Lease::Use use, ReceiptSlots& slots,
                                                           Durability durability,
                                                           const TransactionOptions& options,
                                                           const Attempt& attempt, uint64_t turn);

// In the holder. `lent` is null if the lease has ended.
Status commit_for_guest(HolderBackend& database, const GuestCommit& commit, const LentView* lent,
                        const Receipt& receipt);

}  // namespace ashlar::sharing
