// Groups and distinct values that a server cannot compute: those of some of the matching documents.
#pragma once

#include <functional>

#include "ashlar/database.h"

namespace ashlar::tools::remote {

// Copies the documents to a temporary database, which lives as long as the range of `query` on it.
JsonRange query_copy_of(const DocumentRange& documents,
                        const std::function<JsonRange(const Database& copy)>& query);

}  // namespace ashlar::tools::remote
