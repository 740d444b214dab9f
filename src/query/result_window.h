// The order, skip and limit of groups and distinct values.
//
// They are applied in the caller's process, to all results in their usual order. So they mean the
// same on every target, also with a server of release 0.6.0, which would cut the documents instead.
#pragma once

#include <functional>
#include <string_view>

#include "ashlar/query.h"

namespace ashlar {

// Runs the query with options that have no order, skip or limit. A null grouping asks for distinct
// values.
using AllResults = std::function<JsonRange(const Grouping* grouping, const QueryOptions& options)>;

// The results of `grouping`, or if it is null the distinct values of `field`, as `options` asks.
//   kInvalidArgument  the sort names something that the results lack.
//   kTooLarge         the sorted results up to the limit exceed 256 MiB.
JsonRange window_of_results(const Grouping* grouping, std::string_view field,
                            const QueryOptions& options, const AllResults& all);

}  // namespace ashlar
