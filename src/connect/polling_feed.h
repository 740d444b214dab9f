// A change feed that keeps no state outside its process, and so outlives holders and connections.
#pragma once

#include "txn/delegate.h"

namespace ashlar::sharing {

// As Database::changes(). `database` must outlive the feed.
Result<ChangeFeed> open_polling_feed(rpc::Delegate& database, const ChangeOptions& options);

}  // namespace ashlar::sharing
