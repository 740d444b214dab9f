#include "types/key_counter.h"

#include <algorithm>
#include <memory>
#include <string>

#include "base/head_mark.h"
#include "base/try.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace {

// Counts the keys at a transaction's snapshot, without the transaction's own writes.
class SnapshotCount {
 public:
  explicit SnapshotCount(Store& store)
      : allowance_(store.allowance()),
        engine_(store.transaction().engine()),
        count_{0, store.transaction().sequence(), store.now_ms(), UINT64_MAX} {}

  Status add(const StoredRange& range) { return scan(range.from, range.to); }
  const KeyCounter::Count& result() const { return count_; }

 private:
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
  {
    const Locked lock(mutex_);
    const Count& known = counts_[database];
    if (known.sequence == transaction.sequence() && known.from_ms <= store.now_ms() &&
        store.now_ms() < known.until_ms) {
      return known.keys;
    }
  }
  SnapshotCount counted(store);
  for (const StoredRange& range : stored_ranges_of(database, "", ""))
    ASHLAR_TRY(counted.add(range));
  const Locked lock(mutex_);
  counts_[database] = counted.result();
  return counted.result().keys;
}

}  // namespace ashlar::redis
