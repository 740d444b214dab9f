// Whether a reader can still see an entry, judged by point lookups instead of a merge.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "memtable/memtable.h"
#include "version/version.h"

namespace ashlar {

// Looks at the commits up to a sequence, the horizon, in memtables and SSTables alike. Errors are
// those of reading an SSTable.
//
// Threads: any.
class Liveness {
 public:
  using Memtables = std::vector<std::shared_ptr<const Memtable>>;  // newest first

  Liveness(std::shared_ptr<const Version> version, Memtables memtables, SequenceNumber horizon,
           uint64_t now_ms)
      : version_(std::move(version)),
        memtables_(std::move(memtables)),
        horizon_(horizon),
        now_ms_(now_ms) {}

  const std::shared_ptr<const Version>& version() const { return version_; }
  const Memtables& memtables() const { return memtables_; }
  SequenceNumber horizon() const { return horizon_; }
  uint64_t now_ms() const { return now_ms_; }

  // Whether a newer version or a range tombstone hides the entry. `home` is the SSTable that holds
  // the entry, or null for a memtable.
  Result<bool> is_hidden(const EntryView& entry, const Table* home) const;
  // Whether one range tombstone hides everything in the SSTable, which has none of its own.
  bool hides_all_of(const TableSummary& table) const;
  // Whether the entry can be removed from its SSTable: it is hidden, or it is a tombstone or has
  // expired and no other SSTable has an older version.
  Result<bool> is_garbage(const EntryView& entry, const Table& home) const;
  // Whether a key of the memtables is deleted or has expired.
  bool is_deleted_in_memtables(std::string_view key) const;

 private:
  bool find_in_memtables(std::string_view key, uint64_t hash, EntryView* newest) const;
  bool is_range_deleted(const EntryView& entry) const;
  Result<bool> has_version_between(std::string_view key, uint64_t hash, SequenceNumber oldest,
                                   SequenceNumber newest, const Table* except) const;

  const std::shared_ptr<const Version> version_;
  const Memtables memtables_;
  const SequenceNumber horizon_;
  const uint64_t now_ms_;
};

}  // namespace ashlar
