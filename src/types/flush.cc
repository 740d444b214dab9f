#include "types/flush.h"

#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "base/job_keys.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "txn/transaction_state.h"
#include "types/string_chunks.h"

namespace ashlar::redis {
namespace {

// Range tombstones are costly when there are many, so up to this much is deleted key by key.
constexpr std::size_t kMaximumFlushedKeys = 512;
constexpr std::size_t kMaximumFlushedKeyBytes = 32 << 10;

Status erase_one_by_one(Store& store, const std::vector<std::string>& keys) {
  for (const std::string& key : keys) ASHLAR_TRY(store.remove(key));
  return {};
}

Status flush_range(Store& store, const StoredRange& range) {
  std::vector<std::string> keys;
  std::size_t bytes = 0;
  // The keys of other slots go too, or they might lose their records.
  const CursorBounds bounds{.from = range.from, .to = range.to, .keys_only = true, .heads = true};
  const auto cursor =
      store.is_local() ? store.transaction().new_cursor(bounds) : store.new_cursor(bounds);
  for (; cursor->valid(); cursor->next()) {
    bytes += cursor->entry().key.size();
    if (keys.size() == kMaximumFlushedKeys || bytes > kMaximumFlushedKeyBytes) {
      return store.remove_range(range.from, range.to);
    }
    keys.emplace_back(cursor->entry().key);
  }
  ASHLAR_TRY(cursor->status());
  Status erased = store.all_or_nothing([&] { return erase_one_by_one(store, keys); });
  // A few documents can have more index entries than fit into a commit.
  if (erased.is(StatusCode::kTooLarge)) return store.remove_range(range.from, range.to);
  return erased;
}

}  // namespace

Status flush_database(Store& store, int database) {
  return flush_names(store, database, "", "");
}

Status flush_names(Store& store, int database, std::string_view from, std::string_view to) {
  // An index drops all its entries with one range tombstone only if no document is left outside the
  // deleted range. So the keys that begin with FF FF, which are few, go before the others.
  bool spares = spares_job_keys(from, to);
  if (spares && store.is_local()) {
    spares = store.transaction().engine().may_have_job_records();
  } else if (std::exchange(spares, false)) {
    ASHLAR_TRY(
        store.for_each_key(0, kJobKeyPrefix, kJobKeysEnd, [&](std::string_view) -> Result<bool> {
          spares = true;
          return false;
        }));
  }
  const std::vector<StoredRange> ranges =
      (spares ? shown_ranges_of : stored_ranges_of)(database, from, to);
  for (const StoredRange& range : std::views::reverse(ranges))
    ASHLAR_TRY(flush_range(store, range));
  return {};
}

Status flush_all_databases(Store& store) {
  for (int database = 0; database < kDatabaseCount; ++database) {
    ASHLAR_TRY(flush_database(store, database));
  }
  if (!store.is_local()) return {};  // the shards' sweepers remove the records
  ASHLAR_TRY_ASSIGN(const bool needs_sweeper, feeds_may_need_chunks(store));
  if (needs_sweeper) return {};
  static_assert(kMemberPrefix < kItemPrefix && kItemPrefix < kOwnerPrefix);
  return flush_range(store, {std::string(kMemberPrefix), end_of_prefix(kOwnerPrefix)});
}

}  // namespace ashlar::redis
