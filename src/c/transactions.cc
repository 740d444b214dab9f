// Beginning and ending transactions. Their reads and writes are beside those of the database.
#include <memory>
#include <utility>

#include "c/arguments.h"
#include "c/boundary.h"

namespace ashlar::c {
namespace {

Result<TransactionOptions> transaction_options(const ashlar_txn_options* options) {
  const ashlar_txn_options given = or_defaults(options);
  TransactionOptions converted;
  ASHLAR_TRY(check_constant(given.isolation, ASHLAR_ISOLATION_SNAPSHOT, "isolation"));
  if (given.isolation == ASHLAR_ISOLATION_SNAPSHOT) converted.isolation = Isolation::kSnapshot;
  ASHLAR_TRY_ASSIGN(converted.durability, durability(given.durability));
  converted.read_only = given.read_only;
  converted.immediate_uniqueness = given.immediate_uniqueness;
  ASHLAR_TRY_ASSIGN(converted.age_limit, duration(given.age_limit_ms, "age_limit_ms"));
  converted.owner = optional_text(given.owner);
  return converted;
}

// One attempt of ashlar_transact(). The handle takes over the transaction, because a cursor may
// outlive the attempt.
Status run_attempt(ashlar_db* db, Transaction transaction,
                   ashlar_status (*body)(void*, ashlar_txn*), void* context) {
  ashlar_txn txn{
      {db, &ashlar_db::transactions}, std::make_shared<Transaction>(std::move(transaction)), true};
  Status status = status_of_callback([&] { return body(context, &txn); });
  if (status.ok() && txn.transaction->is_open()) return txn.transaction->commit();
  txn.transaction->rollback();
  return status;
}

}  // namespace

#pragma GCC visibility push(default)
extern "C" {

ashlar_status ashlar_txn_begin(ashlar_db* db, const ashlar_txn_options* options, ashlar_txn** txn) {
  return produce(txn, [&]() -> Result<ashlar_txn*> {
    ASHLAR_TRY_ASSIGN(Database* const database, use(db));
    ASHLAR_TRY_ASSIGN(const auto converted, transaction_options(options));
    auto shared = std::make_shared<Transaction>(database->begin(converted));
    return new ashlar_txn{{db, &ashlar_db::transactions}, std::move(shared)};
  });
}

ashlar_status ashlar_txn_commit(ashlar_txn* txn) {
  return guarded([&] { return call(&Transaction::commit, use(txn)); });
}

ashlar_status ashlar_txn_rollback(ashlar_txn* txn) {
  return guarded([&]() -> Status {
    if (txn == nullptr) return null_argument("txn");
    ASHLAR_TRY(check_process(txn->registration));
    txn->transaction->rollback();
    return {};
  });
}

void ashlar_txn_free(ashlar_txn* txn) {
  if (!can_free(txn) || txn->is_borrowed) return;
  txn->transaction->rollback();
  delete txn;
}

ashlar_status ashlar_txn_savepoint(ashlar_txn* txn, const char* name) {
  return guarded([&] { return call(&Transaction::savepoint, use(txn), text(name, "name")); });
}

ashlar_status ashlar_txn_rollback_to(ashlar_txn* txn, const char* name) {
  return guarded([&] { return call(&Transaction::rollback_to, use(txn), text(name, "name")); });
}

ashlar_status ashlar_transact(ashlar_db* db, const ashlar_txn_options* options,
                              ashlar_status (*body)(void* context, ashlar_txn* txn),
                              void* context) {
  return guarded([&]() -> Status {
    ASHLAR_TRY_ASSIGN(Database* const database, use(db));
    ASHLAR_TRY_ASSIGN(const auto converted, transaction_options(options));
    if (body == nullptr) return null_argument("body");
    return database->transact(
        [&](Transaction& begun) { return run_attempt(db, std::move(begun), body, context); },
        converted);
  });
}

ashlar_status ashlar_outside(ashlar_db* db, ashlar_status (*body)(void* context), void* context) {
  return guarded([&]() -> Status {
    ASHLAR_TRY_ASSIGN(const Database* const database, use(db));
    if (body == nullptr) return null_argument("body");
    return database->outside([&] { return status_of_callback([&] { return body(context); }); });
  });
}

}  // extern "C"
#pragma GCC visibility pop
}  // namespace ashlar::c
