// Groups and distinct values that a server cannot compute: those of some of the matching documents.
#pragma once

#include <functional>

#include "txn/delegate.h"

namespace ashlar::remote {

// Copies the documents to a temporary database, which lives as long as the range of `query` on it.
rpc::Scan query_copy_of(const DocumentRange& documents,
                        const std::function<JsonRange(const Database& copy)>& query);

}  // namespace ashlar::remote
