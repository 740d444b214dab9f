#include "compaction/metadata_limits.h"

#include <algorithm>
#include <memory>
#include <vector>

namespace ashlar {
namespace {

// A bottom, two fragments, and as much again as one of them for runs and partition borders.
constexpr double kTablesPerPartition = 4;

using TableGroup = std::vector<const StoredTable*>;

// The tables that are compacted together or not at all: all runs, and each partition.
std::vector<TableGroup> compaction_groups(const Version& version) {
  std::vector<TableGroup> groups(1);
  for (const auto& run : version.runs) {
    for (const auto& table : run->tables) groups.back().push_back(table.get());
  }
  for (const auto& partition : version.partitions) {
    TableGroup& group = groups.emplace_back();
    for (const auto& fragment : partition->fragments) group.push_back(fragment.get());
    if (partition->bottom) group.push_back(partition->bottom.get());
  }
  return groups;
}

}  // namespace

bool bounds_exceed_share(const Version& version, std::size_t memory_budget) {
  return version.bound_bytes() > memory_budget / kBoundsShareOfBudget;
}

bool has_too_many_runs(const Version& version, int runs_before_distribution,
                       std::size_t memory_budget) {
  return std::ssize(version.runs) >= runs_before_distribution &&
         bounds_exceed_share(version, memory_budget) &&
         std::ranges::none_of(compaction_groups(version).front(), &StoredTable::is_damaged);
}

std::size_t compaction_table_bytes(const JobContext& context, const Version& version) {
  if (version.table_count() == 0 || context.largest_table_bytes <= context.table_bytes) {
    return context.table_bytes;
  }
  const double bytes_per_table =
      static_cast<double>(version.bound_bytes()) / static_cast<double>(version.table_count());
  const double share = static_cast<double>(context.budget.total()) / kBoundsShareOfBudget;
  const double wanted = static_cast<double>(version.images().of_tables) * kTablesPerPartition *
                        bytes_per_table / share;
  return static_cast<std::size_t>(std::clamp(wanted, static_cast<double>(context.table_bytes),
                                             static_cast<double>(context.largest_table_bytes)));
}

bool has_droppable_tombstones(const StoredTable& table, SequenceNumber oldest_snapshot) {
  return table.summary.range_tombstone_count > 0 &&
         table.summary.largest_sequence <= oldest_snapshot;
}

std::size_t droppable_tombstone_bytes(const Version& version, SequenceNumber oldest_snapshot) {
  uint64_t all = 0;
  uint64_t droppable = 0;
  std::size_t bytes = 0;
  for (const TableGroup& group : compaction_groups(version)) {
    const bool damaged = std::ranges::any_of(group, &StoredTable::is_damaged);
    for (const StoredTable* table : group) {
      all += table->summary.range_tombstone_count;
      if (damaged || !has_droppable_tombstones(*table, oldest_snapshot)) continue;
      droppable += table->summary.range_tombstone_count;
      bytes += table->reader->range_tombstones().memory_bytes();
    }
  }
  if (droppable == 0) return 0;
  return bytes + version.range_tombstones().memory_bytes() / all * droppable;
}

}  // namespace ashlar
