// Choosing how to run a query.
#pragma once

#include <memory>
#include <vector>

#include "ashlar/result.h"
#include "index/index.h"
#include "query/plan.h"
#include "query/query_spec.h"

namespace ashlar {

// Considers a scan of all documents, each index, intersections of two and three, and a union for
// the branches of an `or`, and takes the cheapest. An index's entries are keys in the same tables
// as the documents: how many lie between two bounds is estimated there when the query is planned
// (Engine::estimate_entries), so that no statistics are kept, and none grow old.
//
//   kInvalidArgument  the plan that the query or its resume token demands can't be used.
Result<Plan> make_plan(const QuerySpec& spec,
                       const std::vector<std::shared_ptr<const Index>>& indexes,
                       ReadMoment& moment);

// Whether an index that is listed as ready may lack entries, since no writer has checked it.
bool has_unchecked_indexes(const Engine& engine);

}  // namespace ashlar
