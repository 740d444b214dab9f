// Estimates how many entries a key range has.
#pragma once

#include <cstdint>
#include <string_view>

#include "ashlar/result.h"
#include "read/read_view.h"

namespace ashlar {

// About how many entries there are in [from, to) of stored keys (empty `to`: no end). Looks at a
// page or two of each table; takes no notice of deletions. Errors of reading a table.
Result<uint64_t> estimate_entries_in(const ReadView& view, std::string_view from,
                                     std::string_view to);

}  // namespace ashlar
