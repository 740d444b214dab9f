// Where the queries of a command read.
#pragma once

#include "query/query_run.h"
#include "types/store.h"

namespace ashlar::redis {

// Sees the store's own writes. Only a local store has indexes. The store must outlive the result.
QueryMoment query_moment_of(Store& store);

}  // namespace ashlar::redis
