// The space that a range of keys takes.
#pragma once

#include <cstdint>
#include <string_view>

#include "ashlar/database.h"

#pragma GCC visibility push(default)
namespace ashlar {

// Estimates the stored bytes of the keys in [from, to) and their values, with bounded reading. An
// empty `to` means no upper bound.
//
// Flushed entries count with their compressed size, and overwritten or deleted ones count until
// compaction drops them. Indexes and the elements of a server's collections do not count. On a
// cluster, the result covers the replicas on one node.
Result<uint64_t> approximate_size(const Database& database, argument_internal::Text from,
                                  argument_internal::Text to);

}  // namespace ashlar
#pragma GCC visibility pop
