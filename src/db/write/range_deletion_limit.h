// Admission of commits that delete ranges, whose tombstones stay in memory until a compaction.
#pragma once

#include <cstddef>

#include "ashlar/result.h"
#include "read/read_view.h"

namespace ashlar {

// Whether such a commit has to wait for a flush or compaction, because the range tombstones in
// `view` take more than range_tombstone_limit().
//   kTooLarge  they do, and no compaction can drop any of them.
Result<bool> range_deletion_must_wait(const ReadView& view, SequenceNumber oldest_snapshot,
                                      std::size_t memory_budget);

}  // namespace ashlar
