// The probe of check_call() on a Database or a Transaction.
#pragma once

#include "ashlar/query.h"
#include "query/call_check.h"

namespace ashlar {

// It reads at the snapshot of `query`, if there is one, and stops as that would. The arguments must
// outlive the result, which must be called inside InnerCalls.
template <typename Target>
MatchProbe probe_of(Target& target, const QueryOptions* query) {
  return [&target, query](std::string_view prefix, std::string_view filter, uint64_t limit) {
    QueryOptions options{.limit = limit, .snapshot = query != nullptr ? query->snapshot : nullptr};
    if (query != nullptr && query->progress)
      options.progress = [query](uint64_t /*looked_at*/) { return query->progress(0); };
    return target.count_where(prefix, filter, options);
  };
}

}  // namespace ashlar
