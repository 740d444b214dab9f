#include "version/version.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "version/level_iterator.h"

namespace ashlar {
namespace {

// Tables that may hold a key: the runs, and the fragments and bottom of one partition. More than
// this many are looked at without prefetching.
constexpr std::size_t kPrefetchedTables = 32;

}  // namespace

uint64_t Partition::fragment_bytes() const {
  uint64_t bytes = 0;
  for (const auto& fragment : fragments) bytes += fragment->summary.file_bytes;
  return bytes;
}

void Version::complete(MemoryBudget* budget) {
  for (const auto& run : runs) {
    std::vector<const StoredTable*> tables;
    for (const auto& table : run->tables) tables.push_back(table.get());
    levels_.emplace_back(std::move(tables));
  }
  std::size_t depth = 0;
  for (const auto& partition : partitions) {
    depth = std::max(depth, partition->fragments.size());
  }
  for (std::size_t i = 0; i < depth; ++i) {
    std::vector<const StoredTable*> fragments;
    for (const auto& partition : partitions) {
      if (i < partition->fragments.size()) fragments.push_back(partition->fragments[i].get());
    }
    levels_.emplace_back(std::move(fragments));
  }
  std::vector<const StoredTable*> bottoms;
  for (const auto& partition : partitions) {
    if (partition->bottom) bottoms.push_back(partition->bottom.get());
  }
  if (!bottoms.empty()) levels_.emplace_back(std::move(bottoms));
  std::vector<std::string_view> lowers;
  for (std::size_t i = 1; i < partitions.size(); ++i) lowers.push_back(partitions[i]->lower);
  partition_borders_ = Borders(lowers);
  for (const auto& partition : partitions) bound_bytes_ += partition->lower.size();
  std::size_t border_bytes = partition_borders_.memory_bytes();
  for (const Level& level : levels_) {
    border_bytes += level.border_bytes();
    table_count_ += level.tables().size();
    for (const StoredTable* table : level.tables()) {
      bound_bytes_ += table->summary.smallest_key.size() + table->summary.largest_key.size();
      largest_sequence_ = std::max(largest_sequence_, table->summary.largest_sequence);
      table_bytes_ += table->summary.file_bytes;
      images_.of_tables += table->reader->image_bytes();
    }
  }
  for (const auto& [number, file] : value_files) images_.of_values += file->reader->image_bytes();
  collect_range_tombstones();
  memory_.emplace(MemoryUse::kMetadata, budget)
      .set(range_tombstones_.memory_bytes() + border_bytes);
}

void Version::collect_range_tombstones() {
  std::size_t count = 0;
  for (const Level& level : levels_) {
    for (const StoredTable* table : level.tables())
      count += table->reader->range_tombstones().count();
  }
  std::vector<RangeTombstoneView> tombstones;
  tombstones.reserve(count);
  for (const Level& level : levels_) {
    for (const StoredTable* table : level.tables()) {
      table->reader->range_tombstones().append_views(&tombstones);
      range_tombstone_bytes_ += table->reader->range_tombstones().memory_bytes();
    }
  }
  range_tombstones_ = RangeTombstones::fragments_of(std::move(tombstones));
  range_tombstone_bytes_ += range_tombstones_.memory_bytes();
}

ImageBytes Version::missing_images() const {
  const auto missing = [](const auto& file) { return file.resident() ? 0 : file.image_bytes(); };
  ImageBytes bytes;
  for (const Level& level : levels_) {
    for (const StoredTable* table : level.tables()) bytes.of_tables += missing(*table->reader);
  }
  for (const auto& [number, file] : value_files) bytes.of_values += missing(*file->reader);
  return bytes;
}

template <typename Look>
void Version::look_in_tables(std::string_view key, uint64_t hash, const Look& look) const {
  const Partition* const partition = partition_for(key);
  if (runs.empty() && partition != nullptr && partition->fragments.empty()) {
    // Settled: there is one table, and nothing to ask for ahead.
    if (partition->bottom != nullptr) look(*partition->bottom->reader);
    return;
  }

  const Table* candidates[kPrefetchedTables];
  std::size_t count = 0;
  // Asks all their filters, then those that may hold the key for what a lookup begins with, and
  // then looks: each step waits for memory once, however many tables there are.
  const auto look_at_candidates = [&] {
    std::size_t left = 0;
    for (std::size_t i = 0; i < count; ++i) {
      const Table& table = *candidates[i];
      if (!table.may_hold(key, hash)) continue;
      table.prefetch(hash);
      candidates[left++] = &table;
    }
    count = 0;
    for (std::size_t i = 0; i < left; ++i) {
      if (look(*candidates[i])) return true;
    }
    return false;
  };
  bool found = false;
  visit_tables(key, partition, [&](const Table& table, bool is_bottom) {
    if (is_bottom) table.prefetch(hash);  // most keys are there
    if (count == kPrefetchedTables && look_at_candidates()) return found = true;
    table.prefetch_filter(hash);
    candidates[count++] = &table;
    return false;
  });
  if (!found) look_at_candidates();
}

Result<bool> Version::get(std::string_view key, uint64_t hash, SequenceNumber visible,
                          TableLookup* lookup) const {
  Result<bool> found = false;
  look_in_tables(key, hash, [&](const Table& table) {
    Result<bool> here = table.get(key, hash, visible, lookup);
    if (here.ok() && !*here) return false;
    found = std::move(here);
    return true;
  });
  return found;
}

Result<bool> Version::get_in_newer_tables(std::string_view key, uint64_t hash, SequenceNumber since,
                                          TableLookup* lookup) const {
  Result<bool> found = false;
  look_in_tables(key, hash, [&](const Table& table) {
    if (table.summary().largest_sequence <= since) return false;
    found = table.get(key, hash, kMaximumSequence, lookup);
    return found.value_or(true);
  });
  return found;
}

void Version::mark_dead(std::string_view key, uint64_t hash, SequenceNumber deletion) const {
  look_in_tables(key, hash, [&](const Table& table) {
    table.mark_dead(key, hash, deletion);
    return false;
  });
}

void Version::append_iterators(EntryIterators* iterators) const {
  for (const Level& level : levels_) {
    iterators->push_back(std::make_unique<LevelIterator>(level));
  }
}

std::size_t Version::partition_of(std::string_view key) const {
  // [VER-3] The first partition begins in front of every key.
  return partition_borders_.passed_by(
      key, [&](std::size_t i) -> std::string_view { return partitions[i + 1]->lower; });
}

std::string_view Version::upper_bound(std::size_t index) const {
  return index + 1 < partitions.size() ? std::string_view(partitions[index + 1]->lower)
                                       : std::string_view();
}

std::vector<std::shared_ptr<StoredTable>> Version::all_tables() const {
  std::vector<std::shared_ptr<StoredTable>> tables;
  for (const auto& run : runs) {
    tables.insert(tables.end(), run->tables.begin(), run->tables.end());
  }
  for (const auto& partition : partitions) {
    tables.insert(tables.end(), partition->fragments.begin(), partition->fragments.end());
    if (partition->bottom) tables.push_back(partition->bottom);
  }
  return tables;
}

}  // namespace ashlar
