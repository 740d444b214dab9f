// Estimates the keys of a range from a sample whose size the caller chooses.
#pragma once

#include <cstdint>

#include "ashlar/result.h"
#include "base/key_space.h"
#include "read/read_view.h"

namespace ashlar::web {

// About how many keys a reader sees in the range at `now_ms`. Each of the `samples` may read a page
// of an SSTable; they discount old versions and deleted and expired keys.
Result<uint64_t> estimate_keys(const ReadView& view, const StoredRange& range, uint64_t now_ms,
                               uint64_t samples);

}  // namespace ashlar::web
