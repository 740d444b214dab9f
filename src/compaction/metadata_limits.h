// Keeps table bounds and range tombstones within shares of the memory budget.
//
// Neither can be evicted: both stay in memory as long as their table exists. So compactions write
// fewer, larger tables when keys are long, and drop range tombstones early when there are many.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/entry.h"
#include "compaction/job_context.h"
#include "version/version.h"

namespace ashlar {

// Of the memory budget, for the bounds of tables and partitions. A target, not a limit.
inline constexpr std::size_t kBoundsShareOfBudget = 8;
// Of the memory budget, for range tombstones. Range deletions wait or are refused beyond it.
inline constexpr std::size_t kRangeTombstonesShareOfBudget = 4;

inline std::size_t range_tombstone_limit(std::size_t memory_budget) {
  return memory_budget / kRangeTombstonesShareOfBudget;
}

// Whether flushes and compactions should add as few tables as they can.
bool bounds_exceed_share(const Version& version, std::size_t memory_budget);

// Whether writers have to wait for a compaction: each further run would add long bounds, and
// buffers for its keys in every compaction and range scan. Not if a damaged run prevents it.
bool has_too_many_runs(const Version& version, int runs_before_distribution,
                       std::size_t memory_budget);

// The size at which a compaction cuts its tables: `context.table_bytes`, or up to
// `context.largest_table_bytes` if the bounds of tables that small would exceed their share.
std::size_t compaction_table_bytes(const JobContext& context, const Version& version);

// Whether the table has range tombstones, and no snapshot is older than anything in it.
bool has_droppable_tombstones(const StoredTable& table, SequenceNumber oldest_snapshot);

// How much of Version::range_tombstone_bytes() compactions can free now. Tombstones in damaged
// partitions do not count, nor do those in runs if a run is damaged.
std::size_t droppable_tombstone_bytes(const Version& version, SequenceNumber oldest_snapshot);

}  // namespace ashlar
