// Compares all keys of two datasets.
#pragma once

#include <cstdint>
#include <functional>

#include "tools/import/entry_source.h"
#include "tools/migrate/dataset.h"

namespace ashlar::tools::migrate {

struct ComparisonReport {
  uint64_t compared = 0;  // keys of the source; SCAN may list one twice
  uint64_t different = 0;
};

// Compares types, contents by their 64-bit hashes, expiry times to within a second, the last ids of
// streams, and their groups, consumers and pending entries. The first differences go to `on_note`.
// A key that cannot be read counts as absent, and is added to its side's `unread`. Keys that a
// server counts but does not list go to its `unlisted`.
Result<ComparisonReport> compare(
    Dataset& source, Dataset& target, const OnNote& on_note,
    const std::function<void(uint64_t done, uint64_t total)>& on_progress);

}  // namespace ashlar::tools::migrate
