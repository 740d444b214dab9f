// The table files that make up the store at one moment; never changes once published.
//
//   runs         flushed tables, newest first; a run may hold any key
//   partitions   key ranges without gap or overlap; each has fragments, newest first, and a bottom
//
// [VER-1] For one key, every version in a run is newer than every version in its partition, a newer
//         run's are newer than an older one's, and fragments are newer than the bottom.
// [VER-2] Tables of one run do not overlap, nor do those of different partitions.
// [VER-3] The first partition starts at the empty key; there may be no partition at all.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/range_tombstones.h"
#include "base/shared_key.h"
#include "table/format/memory_reservation.h"
#include "version/borders.h"
#include "version/image_bytes.h"
#include "version/level.h"
#include "version/stored_file.h"

namespace ashlar {

struct Run {
  uint64_t number = 0;
  std::vector<std::shared_ptr<StoredTable>> tables;  // in key order, disjoint
};

struct Partition {
  uint64_t number = 0;
  SharedKey lower;                                      // first key that belongs to it
  std::vector<std::shared_ptr<StoredTable>> fragments;  // newest first
  std::shared_ptr<StoredTable> bottom;                  // may be null

  uint64_t fragment_bytes() const;
};

// Ownership: shared by the engine's read view, by iterators, and by running jobs.
// Threads:   any number may read.
class Version {
 public:
  std::vector<std::shared_ptr<const Run>> runs;              // newest first
  std::vector<std::shared_ptr<const Partition>> partitions;  // in key order
  std::map<uint64_t, std::shared_ptr<StoredValueFile>> value_files;

  // To be called once all is filled in, before the version is shared. Its memory is counted in
  // `budget`, which may be null.
  void complete(MemoryBudget* budget = nullptr);

  // The newest version of the key not above `visible`, point entries only. Under an EpochGuard;
  // the lookup is valid under it.
  Result<bool> get(std::string_view key, uint64_t hash, SequenceNumber visible,
                   TableLookup* lookup) const;
  // The same for the newest entry, but only in the tables that have any entry after `since`.
  Result<bool> get_in_newer_tables(std::string_view key, uint64_t hash, SequenceNumber since,
                                   TableLookup* lookup) const;

  // Has every table mark what it has of the key; see Table::mark_dead(). Under an EpochGuard.
  void mark_dead(std::string_view key, uint64_t hash, SequenceNumber deletion) const;

  // Range tombstones of all tables.
  const RangeTombstones& range_tombstones() const { return range_tombstones_; }
  // The memory that they take, here and in the tables.
  std::size_t range_tombstone_bytes() const { return range_tombstone_bytes_; }
  // The length of the bounds of all tables and partitions.
  std::size_t bound_bytes() const { return bound_bytes_; }
  std::size_t table_count() const { return table_count_; }

  // Of anything in any table.
  SequenceNumber largest_sequence() const { return largest_sequence_; }

  // Of the files of all tables.
  uint64_t table_bytes() const { return table_bytes_; }
  // What all tables and value files take in memory, or would.
  const ImageBytes& images() const { return images_; }
  // The same of those that are not in memory at the moment. Looks at each file.
  ImageBytes missing_images() const;

  std::size_t level_count() const { return levels_.size(); }
  // The bottoms, if there are any. There must be a level.
  const Level& oldest_level() const { return levels_.back(); }
  // Appends an iterator for each level, the newest first, that together yield every entry; the
  // version must outlive them.
  void append_iterators(EntryIterators* iterators) const;

  // Calls `visit(table, is_bottom)` for each table between whose first and last key this one may
  // lie, newest first, until it returns true. `partition` is partition_for(key).
  template <typename Visit>
  void visit_tables(std::string_view key, const Partition* partition, const Visit& visit) const {
    for (std::size_t run = 0; run < runs.size(); ++run) {
      const Level& level = levels_[run];
      if (visit(*level.tables()[level.table_of(key)]->reader, false)) return;
    }
    if (partition == nullptr) return;
    for (const auto& fragment : partition->fragments) {
      if (visit(*fragment->reader, false)) return;
    }
    if (partition->bottom != nullptr) visit(*partition->bottom->reader, true);
  }
  // The partition that the key belongs to; null if there is none.
  const Partition* partition_for(std::string_view key) const {
    return partitions.empty() ? nullptr : partitions[partition_of(key)].get();
  }
  // Index of the partition that `key` belongs to; there must be one.
  std::size_t partition_of(std::string_view key) const;
  // The key at which partition `index` ends; empty for the last.
  std::string_view upper_bound(std::size_t index) const;

  // Every table, newest first as far as they may share keys.
  std::vector<std::shared_ptr<StoredTable>> all_tables() const;

 private:
  // Calls `look` for each table that may hold the key, newest first, until it returns true. What a
  // lookup in them waits for comes while others are looked into.
  template <typename Look>
  void look_in_tables(std::string_view key, uint64_t hash, const Look& look) const;
  void collect_range_tombstones();

  Borders partition_borders_;         // the lower bounds of all partitions but the first
  std::vector<Level> levels_;         // newest first, the runs before all others
  RangeTombstones range_tombstones_;  // borrows its bounds from the tables
  SequenceNumber largest_sequence_ = 0;
  uint64_t table_bytes_ = 0;
  ImageBytes images_;
  std::size_t range_tombstone_bytes_ = 0;
  std::size_t bound_bytes_ = 0;
  std::size_t table_count_ = 0;
  std::optional<MemoryReservation> memory_;  // of range_tombstones_ and the borders
};

}  // namespace ashlar
