// Redis's key space, seen through one transaction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "ashlar/range.h"
#include "ashlar/result.h"
#include "types/allowance.h"
#include "types/collection_ids.h"
#include "types/key.h"
#include "types/lookups.h"
#include "types/own_slots.h"
#include "types/store_backend.h"

namespace ashlar {
class TransactionState;
}

namespace ashlar::redis {

class ErasureCounts;
class RankRequests;

// What is stored under a key.
struct Object {
  KeyType type = KeyType::kNone;
  uint64_t expires_at_ms = 0;  // 0: never
  std::string value;           // a string's bytes, or a collection's head
  bool is_chunked = false;     // it is a string, but `value` is its head (base/chunked_string.h)

  bool exists() const { return type != KeyType::kNone; }
};

// kWrongType.
Status wrong_type();

// Reads see the transaction's snapshot and its own writes. Every call spends from the allowance and
// passes on its errors and the engine's. A key name of more than 64 KiB cannot be written
// (kTooLarge), and reads as absent.
//
// Ownership: what it is made with must outlive it.
// Threads:   one at a time.
class Store {
 public:
  Store(TransactionState& transaction, CollectionIds& ids) : transaction_(transaction), ids_(ids) {}
  // Reads and writes `backend`. The transaction of `local` then holds no data.
  Store(const Store& local, StoreBackend* backend)
      : transaction_(local.transaction_), ids_(local.ids_), backend_(backend) {}

  // The time by which keys are expired. It does not advance during a transaction.
  uint64_t now_ms() const;
  Allowance& allowance() { return allowance_; }
  // Whether the data is in transaction(), and not in a StoreBackend.
  bool is_local() const { return backend_ == nullptr; }
  // Cursors over keys keep to these slots.
  OwnSlots& own_slots() { return own_slots_; }
  // Whether its keys are exactly those of transaction().
  bool is_whole() const { return is_local() && own_slots_.has_all(); }
  TransactionState& transaction() { return transaction_; }
  ExpiringReads& expiring_reads();
  uint64_t new_collection_id(Key owner) {
    return is_local() ? ids_.take() : backend_->new_collection_id(owner);
  }
  bool shares_shard(Key first, Key second) const {
    return is_local() || backend_->shares_shard(first, second);
  }
  // Whether records of that format version may be written; see try_format_version().
  Result<bool> try_format(uint64_t version);
  bool has_writes() const;
  // The bytes that one commit may write.
  std::size_t commit_limit() const;
  // Whether optional writes of this size leave most of the commit free. Only for a local store.
  bool has_spare_room(std::size_t bytes) const;
  // Calls change(), and undoes its writes if it fails.
  Status all_or_nothing(const std::function<Status()>& change);

  // Where to ask for a rank index. Null: none is built.
  RankRequests* rank_requests() const { return rank_requests_; }
  void set_rank_requests(RankRequests* requests) { rank_requests_ = requests; }
  // Null: no collection is rewritten to leave its tombstones behind.
  ErasureCounts* erasure_counts() const { return erasure_counts_; }
  void set_erasure_counts(ErasureCounts* counts) { erasure_counts_ = counts; }
  // See types/string_rewrites.h. Only for a local store.
  bool prefers_chunks() const { return prefers_chunks_; }
  void set_prefers_chunks(bool prefers) { prefers_chunks_ = prefers; }
  // Whether new collections may exceed one commit (types/staging.h). Only for the writer's batch,
  // on a thread that may block.
  bool may_stage() {
    wanted_staging_ = true;
    return may_stage_;
  }
  bool wanted_staging() const { return wanted_staging_; }
  void allow_staging() { may_stage_ = true; }
  // Whether a command that wanted staging runs again on the writer after kTooLarge.
  bool has_writer_fallback() const { return has_writer_fallback_; }
  void set_writer_fallback() { has_writer_fallback_ = true; }

  // A batch that began at `time_ms` may be open. It still sees the keys that have expired since,
  // and may extend their lives. From now on, a lookup that misses such a key sets
  // has_met_recent_expiry(): only the writer can tell whether the key is gone.
  void doubt_expiries_after(uint64_t time_ms) { doubted_after_ms_ = time_ms; }
  bool has_met_recent_expiry() const { return has_met_recent_expiry_; }
  // The same for a part of a value that the caller has found expired.
  void note_expiry(uint64_t at_ms);

  // From now on, lowers *first_ms to the deadline of each key that is found, and of its fields.
  void record_deadlines(uint64_t* first_ms) { first_deadline_ms_ = first_ms; }
  bool records_deadlines() const { return first_deadline_ms_ != nullptr; }
  // 0 means none.
  void note_deadline(uint64_t at_ms) {
    if (records_deadlines() && at_ms != 0 && at_ms < *first_deadline_ms_)
      *first_deadline_ms_ = at_ms;
  }

  // Those of load(), describe() and exists() since the last call.
  Lookups take_lookups() { return std::exchange(lookups_, {}); }
  // Null ends the recording. To record writes, it looks up each key that is written.
  void record_absent_keys(AbsentKeys* absent) { absent_ = absent; }

  // --- Keys ---
  // The type is kNone for an absent key. Reuses the capacity of object->value.
  Status load(Key key, Object* object);
  // The same, but a chunked string gives its head.
  Status load_entry(Key key, Object* object);
  // As load_entry(), but a plain value is not read: object->value is then unspecified.
  Status describe(Key key, Object* object);
  Result<bool> exists(Key key);
  // False if the key is known to have had no write after the commit `sequence`.
  bool may_be_newer(Key key, uint64_t sequence);

  // Replaces whatever is there, without reading it.
  Status put_string(Key key, std::string_view value, uint64_t expires_at_ms = 0);
  // Writes a head. Only for the key that owns the collection; see types/collection.h.
  Status put_head(Key key, std::string_view head, uint64_t expires_at_ms);
  // Writes back what load_entry() gave for this key, for example with another expiry time.
  Status put(Key key, const Object& object);
  // Writes a tombstone without reading, which also aborts a WATCH: check first that the key exists.
  // The members of a large collection are left to the sweeper.
  Status erase(Key key);

  // Calls visit(name) for the keys in [from, to) of all types, in ascending order, until it returns
  // false. An empty `to` means no end. `visit` may read and write. It skips the records of jobs
  // (base/job_keys.h), unless it `visits_jobs`.
  using VisitKey = std::function<Result<bool>(std::string_view name)>;
  Status for_each_key(int database, std::string_view from, std::string_view to,
                      const VisitKey& visit, bool visits_jobs = false);

  // --- Stored keys (base/key_space.h), for the records of collections ---
  // Where a caller can build the key for its next call without an allocation.
  std::string& record_key_buffer() { return record_key_buffer_; }
  // False if there is none. `value` may be null.
  Result<bool> read(std::string_view stored, std::string* value);
  // Calls visit(position, value) for the keys in their order, until it returns false. The value is
  // null for an absent key. The lookups wait for memory, and for the disk, together.
  using VisitRecord = std::function<Result<bool>(std::size_t position, const std::string* value)>;
  Status read_many(std::span<const std::string_view> keys, const VisitRecord& visit);
  //   kTooLarge  the transaction's writes no longer fit into one commit.
  Status write(std::string_view stored, std::string_view value, uint64_t expires_at_ms = 0);
  Status remove(std::string_view stored);
  Status remove_range(std::string_view from, std::string_view to);
  // The entries in [from, to), with the first `strip` bytes of each key left out. Writes are
  // allowed while it is open. Check its status() after the loop.
  EntryRange range(std::string from, std::string to, bool reverse = false, std::size_t strip = 0,
                   uint64_t expected = UINT64_MAX);
  // As TransactionState::new_cursor(). It spends nothing from the allowance.
  std::unique_ptr<Cursor> new_cursor(CursorBounds bounds);

  // --- For a ReadAhead; see txn/read_probes.h ---
  void probe(Key key, bool wants_string);
  void probe_put(Key key, std::string_view value);
  void probe_record(std::string_view stored);

 private:
  Status find(Key key, bool wants_string, Object* object);
  Status put_entry(Key key, std::string_view value, uint64_t expiry);
  Status record_if_absent(Key key);
  Status check_size();
  Status check_reads() const;
  void check_recent_expiry(std::string_view stored);

  TransactionState& transaction_;
  CollectionIds& ids_;
  StoreBackend* const backend_ = nullptr;
  RankRequests* rank_requests_ = nullptr;
  ErasureCounts* erasure_counts_ = nullptr;
  bool prefers_chunks_ = false;
  bool may_stage_ = false;
  bool wanted_staging_ = false;
  bool has_writer_fallback_ = false;
  uint64_t* first_deadline_ms_ = nullptr;
  OwnSlots own_slots_;
  Allowance allowance_;
  std::string key_buffer_;
  std::string record_key_buffer_;
  uint64_t doubted_after_ms_ = UINT64_MAX;
  bool has_met_recent_expiry_ = false;
  Lookups lookups_;
  AbsentKeys* absent_ = nullptr;
};

}  // namespace ashlar::redis
