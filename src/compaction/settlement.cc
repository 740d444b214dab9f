#include "compaction/settlement.h"

#include <algorithm>
#include <string_view>

#include "base/limits.h"

namespace ashlar {
namespace {

bool overlaps(const StoredTable& table, std::string_view smallest, std::string_view largest) {
  return table.summary.unbounded ||
         (smallest <= table.summary.largest_key && largest >= table.summary.smallest_key);
}

// Nothing is set, deleted or begun behind this key; there is none if a deleted range has no end.
std::optional<std::string> last_key_in_use(const Version& version, const Memtable& memtable) {
  std::string_view last = version.partitions.back()->lower;
  for (const auto& table : version.all_tables()) {
    if (table->summary.unbounded) return std::nullopt;
    last = std::max(last, table->summary.largest_key.view());
  }
  for (const auto& layer : memtable.range_tombstones().layers()) {
    for (const RangeTombstoneView& tombstone : layer->all()) {
      if (tombstone.to.empty()) return std::nullopt;
      last = std::max(last, tombstone.to);
    }
  }
  return std::string(last);
}

}  // namespace

std::optional<Settlement> settle_between(const Version& version, const Memtable& memtable,
                                         EntryIterator* entries) {
  if (memtable.entry_count() == 0 || !memtable.range_tombstones().empty()) return std::nullopt;
  entries->seek_last();
  const std::string largest(entries->entry().key);
  entries->seek_first();
  const std::string_view smallest = entries->entry().key;
  for (const auto& run : version.runs) {
    for (const auto& table : run->tables) {
      if (overlaps(*table, smallest, largest)) return std::nullopt;
    }
  }
  Settlement settlement;
  if (version.partitions.empty()) return settlement;
  const std::size_t index = version.partition_of(smallest);
  if (index != version.partition_of(largest)) return std::nullopt;
  const Partition& partition = *version.partitions[index];
  if (!partition.fragments.empty()) return std::nullopt;
  if (partition.bottom) {
    if (overlaps(*partition.bottom, smallest, largest)) return std::nullopt;
    if (largest > partition.bottom->summary.largest_key) return settlement;
  }
  settlement.into_partition = partition.number;
  settlement.moved = partition.bottom;
  return settlement;
}

std::optional<Settlement> settle_behind(const Version& version, const Memtable& memtable,
                                        EntryIterator* entries, uint64_t least_bytes) {
  // [VER-3] A merge may be about to make the first partition.
  if (version.partitions.empty()) return std::nullopt;
  const std::optional<std::string> last = last_key_in_use(version, memtable);
  if (!last) return std::nullopt;
  entries->seek(*last + '\0', kMaximumSequence);
  if (!entries->valid()) return std::nullopt;
  Settlement settlement;
  settlement.from = entries->entry().key;
  for (uint64_t bytes = 0; entries->valid(); entries->next()) {
    bytes += entries->entry().key.size() + entries->entry().value.size();
    if (bytes >= least_bytes) return settlement;
  }
  return std::nullopt;
}

}  // namespace ashlar
