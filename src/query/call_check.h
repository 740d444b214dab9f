// Refuses the queries, updates and indexes whose arguments cannot mean what they say.
#pragma once

#include <functional>
#include <string_view>

#include "ashlar/result.h"
#include "query/query_call.h"

namespace ashlar {

// Counts, up to the limit, the documents that have the prefix and match the filter. It must see all
// the documents that the call would.
using MatchProbe = std::function<Result<uint64_t>(std::string_view prefix, std::string_view filter,
                                                  uint64_t limit)>;

// It judges by the spelling, and probes only for an odd name or prefix, or a write's negation.
// Arguments that the call itself refuses are left to it.
//   kInvalidArgument  with the cause and the right spelling.
Status check_call(const QueryCall& call, const MatchProbe& probe);
Status check_index_call(const IndexOptions& index, const MatchProbe& probe);

}  // namespace ashlar
