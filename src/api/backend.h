// The interface behind Database and Transaction. The engine, its transactions, a guest of a shared
// folder and a server implement it.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/database.h"
#include "base/try.h"
#include "query/query_call.h"
#include "txn/usage.h"

namespace ashlar::api {

using Bytes = std::string_view;
using Values = std::vector<std::optional<std::string>>;
using TimeLeft = std::optional<std::chrono::milliseconds>;
using Deadline = std::optional<uint64_t>;
using Scan = Result<std::unique_ptr<Cursor>>;

struct RangeCall {
  Bytes from{};
  Bytes to{};
  bool reverse = false;
  uint64_t limit = UINT64_MAX;
  bool keys_only = false;   // only for the range of the prefix `from`
  uint64_t first_rows = 0;  // as in QueryCall
};

struct Changed {
  uint64_t documents = 0;
  // kUpdate gives the key that it has inserted, and kUpdateOne the document that it has written.
  Document written{};
};

struct Commits {
  std::vector<ChangeSet> commits{};
  std::string token{};  // resumes after them
};

// What a transaction is to the loop that retries it. The default stands for one begun by hand.
struct Attempt {
  int conflicts = -1;      // of the attempts before it
  bool rebases = false;    // [TXN-9]
  bool may_queue = false;  // another attempt can follow; see remote/write_queue.h
};

// For a call that its receiver does not have, or an answer of the wrong type.
inline Status mismatched_call() {
  return Status::unsupported("the call or its answer is not understood");
}

inline int64_t milliseconds_of(std::chrono::system_clock::time_point time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

// The calls mean the same as in Database. Their caller has checked the keys and the spelling of the
// arguments, and has chosen the backend by the snapshot and the surrounding transaction. So
// QueryOptions::snapshot does not count here, nor does a write's durability in a transaction.
class Backend {
 public:
  virtual ~Backend() = default;

  virtual Status get(Bytes key, std::string* value) = 0;
  // `leases` has one for each shard of a ShardedCounter. By default the value is a copy.
  virtual Result<PinnedValue> get_pinned(Bytes key, const std::shared_ptr<void>* leases);
  // With `is_loose`, each key may be read at another moment.
  virtual Status get_many(const std::vector<Bytes>& keys, bool is_loose, Values* values) = 0;
  virtual Result<bool> exists(Bytes key) = 0;
  virtual Result<CollectionValue> get_collection(Bytes key) = 0;
  virtual Result<TimeLeft> ttl(Bytes key) = 0;
  virtual Result<Deadline> expires_at_ms(Bytes key) = 0;
  virtual Scan range(const RangeCall& call) = 0;
  virtual Result<uint64_t> count_range(Bytes from, Bytes to) = 0;
  // Documents, or all groups or distinct values in their usual order; see query/result_window.h.
  virtual Scan query(const QueryCall& call) = 0;
  virtual Result<uint64_t> count_where(const QueryCall& call) = 0;
  virtual Result<Explanation> explain(const QueryCall& call) = 0;
  // After connect(), the token at which a feed starts: that of the snapshot, or of now.
  virtual Result<std::string> feed_token(Bytes /*prefix*/) { return mismatched_call(); }

  virtual Status set(Bytes key, Bytes value, const WriteOptions& options) = 0;
  virtual Status del(Bytes key, const WriteOptions& options) = 0;
  virtual Status write(const Batch& batch, const WriteOptions& options) = 0;
  virtual Result<int64_t> increment(Bytes key, int64_t delta, const WriteOptions& options) = 0;
  virtual Result<bool> compare_and_set(Bytes key, std::optional<Bytes> expected,
                                       std::optional<Bytes> desired,
                                       const WriteOptions& options) = 0;
  virtual Status update(Bytes key, const Update& update, const WriteOptions& options) = 0;
  virtual Status persist(Bytes key, const WriteOptions& options) = 0;
  virtual Status expire(Bytes key, int64_t at_ms, const WriteOptions& options) = 0;
  virtual Result<Changed> change_where(const QueryCall& call) = 0;
};

// Threads: one at a time.
class TransactionBackend : public Backend, public std::enable_shared_from_this<TransactionBackend> {
 public:
  virtual Status savepoint(Bytes name) = 0;
  virtual Status rollback_to(Bytes name) = 0;
  virtual Status commit(bool needs_disk) = 0;
  virtual void rollback() = 0;
  virtual bool is_open() const = 0;
  // After a rollback: whether a queued write, which the caller took for done, has failed.
  virtual bool has_lost_write() const { return false; }
  // As in TransactionState.
  virtual void lend_turn() {}

  // What the handles of a transaction share.
  struct Usage {
    // Until the transaction ends, it keeps the database open.
    std::shared_ptr<UsageSink> sink;
    std::shared_ptr<void> partial_reads;  // of ashlar/rewrite.h
    Status failure;                       // of a nested rollback, after which it must not commit
    uint32_t depth = 0;                   // of the innermost nested transaction
    bool is_read_only = false;            // or the innermost nested transaction is
    bool has_immediate_uniqueness = false;
    bool needs_disk = false;  // whatever its options say
  } usage;
};

// Stand for a transaction that was moved from, and for a nested one that is read-only.
[[gnu::cold]] TransactionBackend& ended_transaction();
[[gnu::cold]] Backend& read_only_transaction();
// Where the writes of a transaction go.
inline Backend& writer_in(TransactionBackend& transaction) {
  const bool is_refused = transaction.usage.depth > 0 && transaction.usage.is_read_only;
  return is_refused ? read_only_transaction() : transaction;
}
// Lets the database close before the transaction is destroyed.
void release_if_ended(TransactionBackend& transaction);

// Threads: any, except for reach() and close().
class DatabaseBackend : public Backend {
 public:
  virtual Result<std::shared_ptr<TransactionBackend>> begin(const TransactionOptions& options,
                                                            const Attempt& attempt) = 0;
  virtual Result<Snapshot> snapshot() = 0;
  // After connect(), a page of the commits after the token. It waits only for the first one.
  virtual Result<Commits> commits_after(Bytes /*prefix*/, Bytes /*token*/,
                                        std::chrono::milliseconds /*wait*/) {
    return mismatched_call();
  }

  virtual Status create_index(Bytes name, const IndexOptions& options) = 0;
  virtual Status drop_index(Bytes name) = 0;
  virtual Status rebuild_index(Bytes name) = 0;
  virtual Result<std::vector<IndexInfo>> indexes() = 0;
  virtual Status flush() = 0;
  virtual Status sync() = 0;
  virtual Status compact() = 0;
  virtual Status wait_for_background() = 0;
  virtual Result<VerifyReport> verify(const Progress& progress) = 0;
  virtual Result<Statistics> statistics() = 0;
  virtual Result<uint64_t> approximate_size(Bytes from, Bytes to) = 0;
  virtual Status checkpoint(Bytes destination) = 0;
  virtual Result<BackupInfo> backup(Bytes folder) = 0;

  // Whether this process has the lock of a folder for it.
  virtual bool holds_folder() { return false; }
  // After connect(). The first makes the first connection, which otherwise the first call does.
  virtual Status reach() { return {}; }
  virtual Status close() { return {}; }
};

// What a Snapshot from a connection has.
struct ConnectedSnapshot {
  std::shared_ptr<Backend> reader;
  // Identifies the database that took it, even after that has been closed.
  std::shared_ptr<const void> database{};
};

inline Result<PinnedValue> Backend::get_pinned(Bytes key, const std::shared_ptr<void>* /*leases*/) {
  auto value = std::make_shared<std::string>();
  ASHLAR_TRY(get(key, value.get()));
  const Bytes bytes = *value;
  return PinnedValue(bytes, std::move(value));
}

}  // namespace ashlar::api
