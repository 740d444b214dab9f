#include "types/key_counter.h"

#include <algorithm>
#include <memory>
#include <string>

#include "base/head_mark.h"
#include "base/job_keys.h"
#include "base/try.h"
#include "read/deleted_ranges.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace {

// Counts the keys at a transaction's snapshot, without the transaction's own writes.
class SnapshotCount {
 public:
  explicit SnapshotCount(Store& store)
      : allowance_(store.allowance()),
        engine_(store.transaction().engine()),
        view_(engine_.current_view()),
        count_{0, store.transaction().sequence(), store.now_ms(), UINT64_MAX} {}

  Status add(const StoredRange& range) {
    std::string from = range.from;
    for (const auto& partition : view_->version->partitions) {
      if (partition->bottom == nullptr) continue;
      const TableSummary& table = partition->bottom->summary;
      const std::string_view first = table.smallest_key;
      if (first < from || !before_end(table.largest_key, range.to) || !is_all_live(table)) continue;
      std::string end = std::string(table.largest_key) + '\0';
      ASHLAR_TRY_ASSIGN(const bool overlapped, has_newer_entries(*partition, first, end));
      if (overlapped || !DeletedRanges(*view_).spare(first, table.largest_key)) continue;
      if (from < first) ASHLAR_TRY(scan(from, first));
      add_keys(table.entry_count, table.earliest_expiry_ms);
      from = std::move(end);
    }
    return before_end(from, range.to) ? scan(from, range.to) : Status();
  }

  const KeyCounter::Count& result() const { return count_; }

 private:
  static constexpr uint64_t kStepsPerTable = 32;

  // Compaction gives sequence 0 only to a key's oldest version, if every snapshot sees it. So no
  // key is in such a table twice.
  bool is_all_live(const TableSummary& table) const {
    return table.largest_sequence == 0 && table.tombstone_count == 0 &&
           table.range_tombstone_count == 0 &&
           (table.earliest_expiry_ms == 0 || table.earliest_expiry_ms > count_.from_ms);
  }

  // Whether anything above the partition's bottom has an entry in [from, to). The estimates are 0
  // only for an empty range.
  Result<bool> has_newer_entries(const Partition& partition, std::string_view from,
                                 std::string_view to) {
    const auto has_keys = [&](const auto& memtable) {
      return memtable->estimate_keys(from, to) > 0;
    };
    ASHLAR_TRY(allowance_.spend(kStepsPerTable));
    if (has_keys(view_->active) || std::ranges::any_of(view_->immutables, has_keys)) return true;
    auto tables = partition.fragments;
    for (const auto& run : view_->version->runs) {
      tables.insert(tables.end(), run->tables.begin(), run->tables.end());
    }
    for (const auto& table : tables) {
      if (table->summary.largest_key < from || table->summary.smallest_key >= to) continue;
      ASHLAR_TRY(allowance_.spend(kStepsPerTable));
      ASHLAR_TRY_ASSIGN(const uint64_t entries, table->reader->estimate_entries(from, to));
      if (entries > 0) return true;
    }
    return false;
  }

  Status scan(std::string_view from, std::string_view to) {
    const Snapshot snapshot(count_.sequence, nullptr);
    const auto cursor = engine_.new_cursor(
        {.from = from, .to = to, .keys_only = true, .heads = true}, &snapshot, count_.from_ms);
    for (; cursor->valid(); cursor->next()) {
      ASHLAR_TRY(allowance_.spend());
      add_keys(1, deadline_of(cursor->expires_at_ms()));
    }
    return cursor->status();
  }

  void add_keys(uint64_t keys, uint64_t first_deadline_ms) {
    count_.keys += keys;
    if (first_deadline_ms != 0) count_.until_ms = std::min(count_.until_ms, first_deadline_ms);
  }

  Allowance& allowance_;
  Engine& engine_;
  const std::shared_ptr<const ReadView> view_;
  KeyCounter::Count count_;
};

Result<uint64_t> count_in_transaction(Store& store, int database) {
  uint64_t keys = 0;
  ASHLAR_TRY(store.for_each_key(database, "", "", [&](std::string_view) {
    ++keys;
    return true;
  }));
  return keys;
}

}  // namespace

Result<uint64_t> KeyCounter::count(Store& store, int database, bool validates_reads) {
  const TransactionState& transaction = store.transaction();
  if (validates_reads || !transaction.writes().empty())
    return count_in_transaction(store, database);
  const Position position =
      store.transaction().engine().history().position_of(transaction.sequence());
  {
    const Locked lock(mutex_);
    const Count& known = counts_[database];
    if (Position{known.epoch, known.sequence} == position && known.from_ms <= store.now_ms() &&
        store.now_ms() < known.until_ms) {
      return known.keys;
    }
  }
  SnapshotCount counted(store);
  for (const StoredRange& range : stored_ranges_of(database, "", ""))
    ASHLAR_TRY(counted.add(range));
  // Subtracting spares the scan of the table that has keys on both sides of the records.
  SnapshotCount jobs(store);
  if (database == 0) ASHLAR_TRY(jobs.add({std::string(kJobKeyPrefix), std::string(kJobKeysEnd)}));
  const Locked lock(mutex_);
  counts_[database] = counted.result();
  counts_[database].epoch = position.epoch;
  return counts_[database].keys -= jobs.result().keys;
}

}  // namespace ashlar::redis
