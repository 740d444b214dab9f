// The key space of all shards as one transaction sees it, for the unchanged command handlers.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/span/row_fetcher.h"
#include "txn/expiring_reads.h"
#include "txn/write_set.h"
#include "types/store_backend.h"

namespace ashlar::cluster {

// It buffers its writes. Collection ids are unique only within a shard, so it shows each collection
// under an id of its own. Other system keys are the same on every shard, and are only read.
//
// Ownership: the access must outlive it, and it its cursors.
// Threads:   that of the access.
class SpanBackend final : public redis::StoreBackend {
 public:
  // `anchor` is a claimed slot. Its writes may take `memory_limit` bytes.
  SpanBackend(ShardAccess* access, LockId anchor, std::size_t memory_limit)
      : access_(*access),
        anchor_(anchor),
        memory_limit_(memory_limit),
        fetcher_(access, memory_limit / 4) {}

  ShardAccess& access() const { return access_; }
  RowFetcher& fetcher() { return fetcher_; }
  WriteSet& writes() { return writes_; }
  // Reads these keys ahead, with one request for each shard.
  Status prefetch(const std::vector<std::string>& keys, bool wants_plain = true);
  // Forgets what was read, once that is much. Only between the commands of a read-only transaction.
  void limit_remembered();
  // Calls visit(shard, write) for what its writes come to, as each shard has to apply them.
  void for_each_operation(const std::function<void(int, const WriteSet::Write&)>& visit) const;
  ByShard<std::string> operations() const;
  // Those that a query over the prefix has to see.
  ByShard<std::string> operations_under(std::string_view prefix) const;
  // Before the commit: claims the keys that were written without being read.
  Status claim_written() {
    return unclaimed_.empty() ? Status() : access_.claim(std::exchange(unclaimed_, {}));
  }

  uint64_t now_ms() const override { return access_.now_ms(); }
  uint64_t format_version() const override { return access_.topology().format_version; }
  uint64_t new_collection_id(redis::Key owner) override;
  bool shares_shard(redis::Key first, redis::Key second) const override;
  Status get_entry(std::string_view key, bool wants_plain, std::string* value,
                   uint64_t* expiry) override;
  void announce(std::string_view key, bool wants_plain) override;
  std::unique_ptr<Cursor> new_cursor(CursorBounds bounds) override;
  Status set(std::string_view key, std::string_view value, uint64_t expiry) override;
  Status del(std::string_view key) override;
  Status del_range(std::string_view from, std::string_view to) override;
  ExpiringReads& expiring_reads() override { return expiring_reads_; }
  std::size_t write_count() const override { return writes_.size(); }
  void truncate_writes(std::size_t count) override { writes_.truncate(count); }
  std::size_t memory_bytes() const override {
    return writes_.held_bytes() + access_.fetched.bytes();
  }

 private:
  class SpanCursor;
  // A shard, and an id that is the shard's or provisional.
  using CollectionName = std::pair<int, uint64_t>;

  uint64_t id_of(const CollectionName& name);
  const CollectionName& collection_of(std::string_view record_key) const;
  Result<const StoredRow*> find_stored(std::string_view key, bool wants_plain);
  std::unique_ptr<Cursor> new_stored_cursor(CursorBounds bounds);
  Status before_write(std::string_view key, bool is_range, std::size_t bytes);

  ShardAccess& access_;
  const LockId anchor_;
  const std::size_t memory_limit_;
  RowFetcher fetcher_;
  WriteSet writes_;
  ExpiringReads expiring_reads_;
  std::vector<CollectionName> collections_;  // by the shown id, from 1 on
  std::map<CollectionName, uint64_t> ids_;
  LockSet unclaimed_;
};

}  // namespace ashlar::cluster
