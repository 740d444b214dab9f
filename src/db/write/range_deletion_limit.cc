#include "db/write/range_deletion_limit.h"

#include <string>

#include "compaction/metadata_limits.h"

namespace ashlar {

Result<bool> range_deletion_must_wait(const ReadView& view, SequenceNumber oldest_snapshot,
                                      std::size_t memory_budget) {
  const std::size_t limit = range_tombstone_limit(memory_budget);
  const std::size_t in_tables = view.version->range_tombstone_bytes();
  if (in_tables <= limit) {
    std::size_t unflushed = 0;
    for (const auto& memtable : view.immutables) unflushed += memtable->range_tombstone_bytes();
    return in_tables + unflushed > limit;
  }
  if (droppable_tombstone_bytes(*view.version, oldest_snapshot) > 0) return true;
  const bool has_snapshot = oldest_snapshot < view.version->largest_sequence();
  return Status::too_large(
      "earlier range deletions take " + std::to_string(in_tables) +
      " bytes of memory: the limit is " + std::to_string(limit) + ", a quarter of memory_budget. " +
      (has_snapshot ? "An older snapshot or transaction needs them; end it, or raise the budget"
                    : "A damaged table keeps them from being compacted; repair the database"));
}

}  // namespace ashlar
