#include "compaction/liveness.h"

#include <algorithm>

#include "base/epoch.h"
#include "base/hash.h"
#include "base/try.h"

namespace ashlar {

Result<bool> Liveness::is_hidden(const EntryView& entry, const Table* home) const {
  if (entry.sequence >= horizon_) return false;
  if (is_range_deleted(entry)) return true;
  const uint64_t hash = hash_key(entry.key);
  if (EntryView newest; find_in_memtables(entry.key, hash, &newest)) {
    return newest.sequence > entry.sequence;
  }
  if (home == nullptr) return false;
  return has_version_between(entry.key, hash, entry.sequence + 1, horizon_, nullptr);
}

bool Liveness::hides_all_of(const TableSummary& table) const {
  if (table.range_tombstone_count > 0) return false;
  const auto covers = [&](const RangeTombstones& tombstones) {
    const RangeTombstones::Fragment* const range = tombstones.fragment_of(table.smallest_key);
    return range != nullptr && before_end(table.largest_key, range->to) &&
           range->newest(horizon_) > table.largest_sequence;
  };
  for (const auto& memtable : memtables_) {
    for (const auto& layer : memtable->range_tombstones().layers()) {
      if (covers(*layer)) return true;
    }
  }
  return covers(version_->range_tombstones());
}

Result<bool> Liveness::is_garbage(const EntryView& entry, const Table& home) const {
  ASHLAR_TRY_ASSIGN(const bool hidden, is_hidden(entry, &home));
  if (hidden) return true;
  if (entry.sequence > horizon_ || entry.is_live(now_ms_)) return false;
  if (entry.sequence == 0) return true;
  ASHLAR_TRY_ASSIGN(const bool hides_older, has_version_between(entry.key, hash_key(entry.key), 0,
                                                                entry.sequence - 1, &home));
  return !hides_older;
}

bool Liveness::is_deleted_in_memtables(std::string_view key) const {
  EntryView newest;
  return find_in_memtables(key, hash_key(key), &newest) &&
         (!newest.is_live(now_ms_) || is_range_deleted(newest));
}

bool Liveness::find_in_memtables(std::string_view key, uint64_t hash, EntryView* newest) const {
  const EpochGuard guard;
  return std::ranges::any_of(
      memtables_, [&](const auto& memtable) { return memtable->get(key, hash, horizon_, newest); });
}

bool Liveness::is_range_deleted(const EntryView& entry) const {
  const auto covers = [&](const auto& tombstones) {
    return !tombstones.empty() && tombstones.covering(entry.key, horizon_) > entry.sequence;
  };
  return covers(version_->range_tombstones()) ||
         std::ranges::any_of(memtables_, [&](const auto& memtable) {
           return covers(memtable->range_tombstones());
         });
}

// Searches all SSTables but `except`. Both sequences are included.
Result<bool> Liveness::has_version_between(std::string_view key, uint64_t hash,
                                           SequenceNumber oldest, SequenceNumber newest,
                                           const Table* except) const {
  const EpochGuard guard;
  Result<bool> found = false;
  version_->visit_tables(key, version_->partition_for(key), [&](const Table& table, bool) {
    const TableSummary& summary = table.summary();
    if (summary.largest_sequence < oldest || summary.smallest_sequence > newest) return false;
    if (&table == except || !table.may_hold(key, hash)) return false;
    TableLookup lookup;
    found = table.get(key, hash, newest, &lookup);
    if (found.value_or(false)) found = lookup.entry.sequence >= oldest;
    return found.value_or(true);
  });
  return found;
}

}  // namespace ashlar
