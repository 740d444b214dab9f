// Values of value files in the ValueCache, in one form whatever file they lie in.
//
// Threads: any.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/value_pointer.h"
#include "table/cache/value_cache.h"

namespace ashlar {

// The value that `pointer`, which was stored for `key`, points to, in *memory; none if it is not
// cached, or not as that key's or with that length and checksum.
std::optional<std::string_view> find_cached_value(ValueCache& cache, const ValuePointer& pointer,
                                                  std::string_view key, std::string* memory);

// ValueCache::has() of that value.
bool has_cached_value(const ValueCache& cache, const ValuePointer& pointer, std::string_view key);

// ValueCache::offer() of a value, which has been verified.
bool offer_value(ValueCache& cache, ValueCache::Occasion occasion, const ValuePointer& pointer,
                 std::string_view key, std::string_view value);

}  // namespace ashlar
