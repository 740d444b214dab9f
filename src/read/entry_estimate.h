// Estimates how many entries a key range has.
#pragma once

#include <cstdint>
#include <string_view>

#include "ashlar/result.h"
#include "read/read_view.h"

namespace ashlar {

// In all SSTables, with old versions and tombstones.
uint64_t table_entries_of(const Version& version);

// About how many entries there are in [from, to) of stored keys (empty `to`: no end). Looks at a
// page or two of each table; takes no notice of deletions. Errors of reading a table.
Result<uint64_t> estimate_entries_in(const ReadView& view, std::string_view from,
                                     std::string_view to);

// About how many keys a reader sees in [from, to) at `now_ms`. Looks up a sample of a few hundred
// entries to discount old versions, tombstones, and deleted and expired keys.
Result<uint64_t> estimate_live_keys_in(const ReadView& view, std::string_view from,
                                       std::string_view to, uint64_t now_ms,
                                       uint64_t samples = 512);

}  // namespace ashlar
