// What a Store uses instead of a local transaction when its keys are on several shards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "ashlar/range.h"
#include "ashlar/status.h"
#include "types/key.h"

namespace ashlar {
struct CursorBounds;
class ExpiringReads;
}  // namespace ashlar

namespace ashlar::redis {

// The calls mean what those of TransactionState do, and take stored keys.
//
// A record of a collection is a prefix of three bytes, the collection's id and any rest. The id
// comes from a head that was read here, or from new_collection_id(). It is valid only in this
// backend, and only in heads and in the keys of records.
//
// Threads: one at a time. Calls may wait for other nodes.
class StoreBackend {
 public:
  virtual ~StoreBackend() = default;

  virtual uint64_t now_ms() const = 0;
  // The format version that every shard has.
  virtual uint64_t format_version() const = 0;
  virtual uint64_t new_collection_id(Key owner) = 0;
  // Whether a collection can pass from one key to the other without its records being copied.
  virtual bool shares_shard(Key first, Key second) const = 0;

  // `value` may be null.
  virtual Status get_entry(std::string_view key, bool wants_plain, std::string* value,
                           uint64_t* expiry) = 0;
  // get_entry() is likely to follow.
  virtual void announce(std::string_view key, bool wants_plain) = 0;
  virtual std::unique_ptr<Cursor> new_cursor(CursorBounds bounds) = 0;
  virtual Status set(std::string_view key, std::string_view value, uint64_t expiry) = 0;
  virtual Status del(std::string_view key) = 0;
  virtual Status del_range(std::string_view from, std::string_view to) = 0;

  virtual ExpiringReads& expiring_reads() = 0;
  virtual std::size_t write_count() const = 0;
  // Undoes all writes but the first `count`.
  virtual void truncate_writes(std::size_t count) = 0;
  virtual std::size_t memory_bytes() const = 0;
};

}  // namespace ashlar::redis
