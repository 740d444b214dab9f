// Opening, closing, snapshots and statistics.
#include <string>
#include <utility>

#include "api/database_internals.h"
#include "c/arguments.h"
#include "c/boundary.h"

namespace ashlar::c {
namespace {

Status check_unused(const ashlar_db& db) {
  const std::size_t cursors = db.cursors.get(), snapshots = db.snapshots.get(),
                    transactions = db.transactions.get();
  if (cursors + snapshots + transactions == 0) return {};
  return Status::busy("free the database's handles before closing it; cursors: " +
                      std::to_string(cursors) + ", snapshots: " + std::to_string(snapshots) +
                      ", transactions: " + std::to_string(transactions));
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_open(const char* path, const ashlar_options* options, ashlar_db** db) {
  return produce(db, [&]() -> Result<ashlar_db*> {
    auto handle = std::make_unique<ashlar_db>();
    ASHLAR_TRY_ASSIGN(handle->database,
                      call(Database::open, text(path, "path"), open_options(or_defaults(options))));
    return handle.release();
  });
}

ashlar_status ashlar_memory(const ashlar_memory_options* options, ashlar_db** db) {
  return produce(db, [&]() -> Result<ashlar_db*> {
    auto handle = std::make_unique<ashlar_db>();
    ASHLAR_TRY_ASSIGN(handle->database, Database::memory(memory_options(or_defaults(options))));
    return handle.release();
  });
}

ashlar_status ashlar_close(ashlar_db* db) {
  if (db == nullptr || db->is_inherited()) return ASHLAR_OK;
  // The code must be ASHLAR_BUSY even if there is no memory for the message, and only then.
  if (guarded([&] { return check_unused(*db); }) != ASHLAR_OK) return ASHLAR_BUSY;
  const std::unique_ptr<ashlar_db> handle(db);
  const ashlar_status code = guarded([&] { return Database::close(std::move(handle->database)); });
  return code == ASHLAR_BUSY ? ASHLAR_IO_ERROR : code;
}

ashlar_status ashlar_snapshot_new(ashlar_db* db, ashlar_snapshot** snapshot) {
  return produce(snapshot, [&]() -> Result<ashlar_snapshot*> {
    ASHLAR_TRY_ASSIGN(const Database* database, use(db));
    auto shared = std::make_shared<const Snapshot>(database->snapshot());
    return new ashlar_snapshot{{db, &ashlar_db::snapshots}, std::move(shared)};
  });
}

uint64_t ashlar_snapshot_sequence(const ashlar_snapshot* snapshot) {
  return snapshot != nullptr ? snapshot->snapshot->sequence() : 0;
}

void ashlar_snapshot_free(ashlar_snapshot* snapshot) {
  if (can_free(snapshot)) delete snapshot;
}

ashlar_status ashlar_is_outdated(ashlar_db* db, bool* outdated) {
  return produce(outdated, [&]() -> Result<bool> {
    ASHLAR_TRY_ASSIGN(const Database* database, use(db));
    return database->is_outdated();
  });
}

ashlar_status ashlar_statistics(ashlar_db* db, char** json) {
  return produce_bytes(json, nullptr, [&]() -> Result<std::string> {
    ASHLAR_TRY_ASSIGN(const Database* database, use(db));
    ASHLAR_TRY_ASSIGN(const Statistics statistics,
                      DatabaseInternals::backend(*database).statistics());
    return statistics.to_json();
  });
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
