// The calls of a database on the engine in this process.
#pragma once

#include <memory>

#include "api/backend.h"
#include "db/engine.h"
#include "index/index_catalogue.h"

namespace ashlar {
struct QueryMoment;
}

namespace ashlar::api {

class EngineTransaction;
class WritePath;

// Ownership: what it refers to must outlive it. Its cursors do not need it, or the snapshot.
// Threads:   any.
class EngineBackend : public DatabaseBackend {
 public:
  // It reads at the snapshot, which must be null or one of this engine.
  EngineBackend(Engine& engine, IndexCatalogue& indexes, const Snapshot* snapshot = nullptr)
      : engine_(engine), indexes_(indexes), snapshot_(snapshot) {}

  Engine& engine() const { return engine_; }
  IndexCatalogue& catalogue() const { return indexes_; }

  Status get(Bytes key, std::string* value) final;
  Result<PinnedValue> get_pinned(Bytes key, const std::shared_ptr<void>* leases) final;
  Status get_many(const std::vector<Bytes>& keys, bool is_loose, Values* values) final;
  Result<bool> exists(Bytes key) final;
  Result<CollectionValue> get_collection(Bytes key) final;
  Result<TimeLeft> ttl(Bytes key) final;
  Result<Deadline> expires_at_ms(Bytes key) final;
  Scan range(const RangeCall& call) final;
  Result<uint64_t> count_range(Bytes from, Bytes to) final;
  Scan query(const QueryCall& call) final;
  Result<uint64_t> count_where(const QueryCall& call) final;
  Result<Explanation> explain(const QueryCall& call) final;

  Status set(Bytes key, Bytes value, const WriteOptions& options) final;
  Status del(Bytes key, const WriteOptions& options) final;
  Status write(const Batch& batch, const WriteOptions& options) final;
  Result<int64_t> increment(Bytes key, int64_t delta, const WriteOptions& options) final;
  Result<bool> compare_and_set(Bytes key, std::optional<Bytes> expected,
                               std::optional<Bytes> desired, const WriteOptions& options) final;
  Status update(Bytes key, const Update& update, const WriteOptions& options) final;
  Status persist(Bytes key, const WriteOptions& options) final;
  Status expire(Bytes key, int64_t at_ms, const WriteOptions& options) final;
  Result<Changed> change_where(const QueryCall& call) final;

  std::shared_ptr<EngineTransaction> new_transaction(const TransactionOptions& options,
                                                     const Attempt& attempt = {});
  Result<std::shared_ptr<TransactionBackend>> begin(const TransactionOptions& options,
                                                    const Attempt& attempt) final;
  Result<Snapshot> snapshot() final { return engine_.take_snapshot(); }

  Status create_index(Bytes name, const IndexOptions& options) final;
  Status drop_index(Bytes name) final { return indexes_.drop(name); }
  Status rebuild_index(Bytes name) final { return indexes_.rebuild(name); }
  Result<std::vector<IndexInfo>> indexes() final { return indexes_.list(); }
  Status flush() final { return engine_.flush(); }
  Status sync() final { return engine_.sync(); }
  Status compact() final { return engine_.compact(); }
  Status wait_for_background() final { return engine_.wait_for_background(); }
  // The first part of verify(), which does not look inside collections.
  Result<VerifyReport> verify_files_and_indexes(const Progress& progress = {});
  Result<VerifyReport> verify(const Progress& progress) final;
  Result<Statistics> statistics() final { return engine_.statistics(); }
  Result<uint64_t> approximate_size(Bytes from, Bytes to) final;
  Status checkpoint(Bytes destination) final;
  Result<BackupInfo> backup(Bytes folder) final;
  bool holds_folder() final {
    return !engine_.is_inherited() && !engine_.read_only() && !engine_.hosting().memory_env;
  }

 protected:
  const Snapshot* read_snapshot() const { return snapshot_; }

 private:
  QueryMoment moment() const;
  WritePath write_path() const;

  Engine& engine_;
  IndexCatalogue& indexes_;
  const Snapshot* const snapshot_;
};

// kAborted if the thread's CallScope asks for that.
Result<uint64_t> count_rows(Cursor& cursor);
// Sets the expiry clock back if it is far ahead; see db/clock_rewind.h.
Status correct_clock(Engine& engine);
// The options as a definition stores them. The catalogue reports the errors that this does not.
Result<IndexOptions> stored_index_options(const IndexOptions& options);

}  // namespace ashlar::api
