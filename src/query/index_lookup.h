// The commonest query, for one document by the values of an index, as two reads.
#pragma once

#include <memory>

#include "ashlar/query.h"
#include "query/query_run.h"

namespace ashlar {

// Has the row, error and resume token of a QueryCursor, without a plan. Null, and nothing was read,
// unless the query can have only one row, a whole document, and is not part of a transaction.
std::unique_ptr<Cursor> try_index_lookup(const QuerySpec& spec, const QueryMoment& moment);

}  // namespace ashlar
