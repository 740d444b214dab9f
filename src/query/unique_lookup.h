// The commonest query, by the values of a unique index, as two gets.
#pragma once

#include <memory>

#include "ashlar/query.h"
#include "query/query_run.h"

namespace ashlar {

// Has the row, error and resume token of a QueryCursor, without a plan. Null, and nothing was read,
// if the query asks for more than one whole document or is part of a transaction.
std::unique_ptr<DocumentCursor> try_unique_lookup(const QuerySpec& spec, const QueryMoment& moment);

}  // namespace ashlar
