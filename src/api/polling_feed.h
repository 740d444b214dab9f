// A change feed that keeps no state outside its process, and so outlives holders and connections.
#pragma once

#include "api/database_parts.h"

namespace ashlar {

// As Database::changes(). `database` must outlive the feed.
Result<ChangeFeed> open_polling_feed(api::DatabaseParts& database, const ChangeOptions& options);

}  // namespace ashlar
