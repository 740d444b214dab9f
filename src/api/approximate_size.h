// Estimates the size of a range from the SSTables' summaries and from samples.
#pragma once

#include <cstdint>

#include "base/key_space.h"
#include "db/engine.h"

namespace ashlar {

// As approximate_size() in ashlar/size.h, for a range of stored keys.
Result<uint64_t> approximate_stored_size(const Engine& engine, const StoredRange& range);

}  // namespace ashlar
