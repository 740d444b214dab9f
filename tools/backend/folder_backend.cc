#include "tools/backend/folder_backend.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/database_internals.h"
#include "base/format_version.h"
#include "base/key_prefix.h"
#include "base/try.h"
#include "connect/on_demand_service.h"
#include "txn/transaction_state.h"
#include "types/bulk_writer.h"
#include "types/function_libraries.h"
#include "types/hash.h"
#include "types/server_keys.h"
#include "types/stream_group.h"

namespace ashlar::tools {
namespace {

// Of the memory budget. One commit may take an eighth, with what the engine adds to each entry.
constexpr uint64_t kBatchShareOfBudget = 32;

class FolderKeyWriter final : public KeyWriter {
 public:
  explicit FolderKeyWriter(redis::BulkWriter writer) : writer_(std::move(writer)) {}

  Status put_string(redis::Key key, std::string_view value, uint64_t expires_at_ms) override {
    return writer_.put_string(key, value, expires_at_ms);
  }
  Status put_range(redis::Key key, uint64_t offset, std::string_view bytes) override {
    return writer_.put_range(key, offset, bytes);
  }
  Status put_library(std::string_view code) override { return writer_.put_library(code); }
  Status erase(redis::Key key) override { return writer_.erase(key); }
  Status begin(redis::Key key, redis::KeyType type, uint64_t expires_at_ms) override {
    return writer_.begin(key, type, expires_at_ms);
  }
  Status add(const redis::Element& element) override {
    // The first element that needs the version raises it, which no folder refuses.
    static_assert(std::max(redis::kStreamGroupFormat, redis::kFieldDeadlineFormat) <=
                  kCommonFormat);
    if (element.is_group_record() || element.expires_at_ms != 0)
      ASHLAR_TRY(writer_.try_format(kCommonFormat).status());
    return writer_.add(element);
  }
  Status finish(const std::optional<redis::StreamHistory>& history) override {
    return writer_.finish(history).status();
  }
  Status commit() override { return writer_.commit(); }
  uint64_t committed_keys() const override { return writer_.committed_keys(); }
  uint64_t pending_keys() const override { return writer_.pending_keys(); }

 private:
  redis::BulkWriter writer_;
};

}  // namespace

Status with_store(const Database& db, TransactionState* transaction,
                  const std::function<Status(redis::Store& store)>& use) {
  if (transaction == nullptr && DatabaseInternals::is_connected(db)) {
    // The engine of a shared folder may be in another process.
    ASHLAR_TRY_ASSIGN(const auto view, Database::open(db.path(), {.read_only = true}));
    return with_store(*view, nullptr, use);
  }
  std::optional<TransactionState> own;
  if (transaction == nullptr) {
    transaction =
        &own.emplace(DatabaseInternals::engine(db), TransactionOptions{.read_only = true});
  }
  redis::CollectionIds unused_ids(0);
  redis::Store store(*transaction, unused_ids);
  return use(store);
}

Result<bool> visit_stored_key(redis::Store& store, redis::Key key,
                              const Backend::VisitServerKey& visit) {
  redis::Object object;
  ASHLAR_TRY(store.load(key, &object));
  if (!object.exists()) return true;
  ServerKey found{key, object.type, object.expires_at_ms, object.value.size()};
  if (object.type == redis::KeyType::kString) {
    found.value = std::move(object.value);
    return visit(found);
  }
  ASHLAR_TRY_ASSIGN(const redis::Collection collection,
                    redis::Collection::open(store, key, object));
  found.size = collection.size();
  found.for_each_element = [&](const redis::VisitElement& each) {
    return redis::for_each_element(collection, each);
  };
  return visit(found);
}

namespace {

class FolderBackend final : public Backend {
 public:
  explicit FolderBackend(Database& db) : Backend(db) {
    if (!is_shared() && !DatabaseInternals::engine(db).read_only()) service_.emplace(db);
  }

  Result<uint64_t> del(const std::set<std::string>& keys) override;
  Result<Explanation> explain(std::string_view prefix, std::string_view filter,
                              const QueryOptions& options, bool /*as_json*/) override {
    return db_.explain(prefix, filter, options);
  }

  Status for_each_entry(std::string_view prefix, const VisitEntry& visit) override;
  Status for_each_server_key(std::string_view prefix, Detail detail,
                             const VisitServerKey& visit) override;
  Result<std::vector<std::string>> libraries() override;
  Status for_each_skipped_name(std::string_view from, std::string_view to,
                               const std::function<bool(std::string_view)>& visit) override;
  bool has_other_databases(std::string_view from, std::string_view to) override;

  uint64_t most_batch_bytes() override {
    return db_.statistics().memory_budget / kBatchShareOfBudget;
  }
  Result<std::vector<bool>> find_existing(const Batch& batch) override;
  Result<std::vector<bool>> insert(const Batch& batch) override;
  Status write(const Batch& batch) override {
    return db_.write(batch, {.durability = Durability::kProcess});
  }
  Result<std::unique_ptr<KeyWriter>> open_key_writer() override {
    if (is_shared()) {
      return Status::busy(
          "collections and numbered databases cannot be imported while other processes share the "
          "folder");
    }
    ASHLAR_TRY_ASSIGN(
        redis::BulkWriter writer,
        redis::BulkWriter::open(DatabaseInternals::engine(db_), DatabaseInternals::indexes(db_),
                                DatabaseInternals::state(DatabaseInternals::bound(db_))));
    return {std::make_unique<FolderKeyWriter>(std::move(writer))};
  }
  Status sync() override { return db_.sync(); }
  Status flush() override { return db_.flush(); }

 private:
  bool is_shared() const { return DatabaseInternals::is_connected(db_); }
  Result<bool> insert_all(const Batch& batch);

  std::optional<sharing::OnDemandService> service_;
};

Result<uint64_t> FolderBackend::del(const std::set<std::string>& keys) {
  Batch batch;
  uint64_t found = 0;
  for (const std::string& key : keys) {
    ASHLAR_TRY_ASSIGN(const bool exists, db_.exists(key));
    found += exists ? 1 : 0;
    batch.del(key);
  }
  ASHLAR_TRY(db_.write(batch));
  return found;
}

// Of one snapshot, or of the open transaction.
Status FolderBackend::for_each_entry(std::string_view prefix, const VisitEntry& visit) {
  std::optional<Snapshot> moment;
  if (DatabaseInternals::bound(db_) == nullptr) moment = db_.snapshot();
  const Snapshot* const snapshot = moment ? &*moment : nullptr;
  const EntryRange entries = db_.prefix(prefix, {.snapshot = snapshot});
  for (const auto& [key, value] : entries) {
    const auto expires_at_ms = db_.expires_at_ms(key, {.snapshot = snapshot});
    // Written without its expiry, what has expired since would come back for ever.
    if (expires_at_ms.status().is(StatusCode::kNotFound)) continue;
    ASHLAR_TRY(expires_at_ms.status());
    ASHLAR_TRY(visit(key, value, *expires_at_ms));
  }
  return entries.status();
}

// It searches even without has_collection_format(): beside a live server, a read-only view may have
// read the manifest before the first collection, and the log after it.
Status FolderBackend::for_each_server_key(std::string_view prefix, Detail /*detail*/,
                                          const VisitServerKey& visit) {
  return with_store(
      db_, DatabaseInternals::state(DatabaseInternals::bound(db_)), [&](redis::Store& store) {
        const auto visit_key = [&](redis::Key key) -> Result<bool> {
          Result<bool> goes_on = visit_stored_key(store, key, visit);
          if (!goes_on.status().is(StatusCode::kCorruption)) return goes_on;
          return Status::corruption(
              fmt::format("{}: {}", redis::key_text(key), goes_on.status().message()));
        };
        return redis::for_each_server_key(store, prefix, end_of_prefix(prefix), visit_key);
      });
}

Result<std::vector<std::string>> FolderBackend::libraries() {
  std::vector<std::string> codes;
  const auto read = [&](redis::Store& store) -> Status {
    ASHLAR_TRY_ASSIGN(redis::LibraryRecord record, redis::LibraryRecord::read(store));
    for (auto& [name, library] : record.libraries) codes.push_back(std::move(library.code));
    return {};
  };
  ASHLAR_TRY(with_store(db_, DatabaseInternals::state(DatabaseInternals::bound(db_)), read));
  return codes;
}

Status FolderBackend::for_each_skipped_name(std::string_view from, std::string_view to,
                                            const std::function<bool(std::string_view)>& visit) {
  if (!is_shared() && !DatabaseInternals::engine(db_).has_collection_format()) return {};
  return with_store(
      db_, DatabaseInternals::state(DatabaseInternals::bound(db_)), [&](redis::Store& store) {
        return redis::for_each_server_key(
            store, from, to, [&](redis::Key key) { return key.database == 0 && visit(key.name); });
      });
}

bool FolderBackend::has_other_databases(std::string_view from, std::string_view to) {
  if (is_shared() || !DatabaseInternals::engine(db_).has_collection_format()) return false;
  bool found = false;
  const auto stop = [&](std::string_view) { return !(found = true); };
  // Not in the open transaction, whose reads would grow by the search.
  (void)with_store(db_, nullptr, [&](redis::Store& store) -> Status {
    for (int database = 1; database < redis::kDatabaseCount; ++database)
      ASHLAR_TRY(store.for_each_key(database, from, to, stop));
    return {};
  });
  return found;
}

Result<bool> FolderBackend::insert_all(const Batch& batch) {
  ASHLAR_TRY_ASSIGN(const std::vector<bool> existing, find_existing(batch));
  const bool are_unused = std::ranges::count(existing, true) == 0;
  if (are_unused) ASHLAR_TRY(write(batch));
  return are_unused;
}

Result<std::vector<bool>> FolderBackend::insert(const Batch& batch) {
  const auto alone = service_ ? service_->try_exclude_guests() : std::unique_lock<std::mutex>();
  const bool needs_transaction = !alone.owns_lock() && DatabaseInternals::bound(db_) == nullptr;
  if (needs_transaction) ASHLAR_TRY(db_.begin_transaction({.durability = Durability::kProcess}));
  const Result<bool> inserted = insert_all(batch);
  Status status = inserted.status();
  if (needs_transaction) {
    Status ended = status.ok() ? db_.commit() : db_.rollback();
    if (status.ok()) status = std::move(ended);
    if (status.is(StatusCode::kConflict)) return std::vector<bool>(batch.size(), false);
  }
  ASHLAR_TRY(status);
  return std::vector<bool>(batch.size(), *inserted);
}

Result<std::vector<bool>> FolderBackend::find_existing(const Batch& batch) {
  std::vector<bool> existing;
  Status failure;
  batch.for_each_write([&](const Batch::Write& write) {
    const Result<bool> found = db_.exists(write.key);
    if (!found.ok()) failure = found.status();
    existing.push_back(found.ok() && *found);
  });
  ASHLAR_TRY(failure);
  return existing;
}

}  // namespace

std::unique_ptr<Backend> make_folder_backend(Database& db) {
  return std::make_unique<FolderBackend>(db);
}

}  // namespace ashlar::tools
