// The Backend of a database that this process has open.
#pragma once

#include <memory>

#include "tools/backend/backend.h"

namespace ashlar::tools {

// The database must outlive it.
std::unique_ptr<Backend> make_folder_backend(Database& db);

// Reads `transaction`, or if that is null the newest commit.
Status with_store(const Database& db, TransactionState* transaction,
                  const std::function<Status(redis::Store& store)>& use);
// Returns what `visit` does, or true if there is no such key.
Result<bool> visit_stored_key(redis::Store& store, redis::Key key,
                              const Backend::VisitServerKey& visit);

}  // namespace ashlar::tools
