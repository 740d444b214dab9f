// The parts of a Database, for the layers above the public API.
#pragma once

#include "api/database_parts.h"
#include "base/sharded_counter.h"

namespace ashlar {

// The public headers name it as a friend, so its functions are exported unless they are hidden.
struct DatabaseInternals {
  // As Database::open(), but kBusy has no advice for the API's users. See EngineHosting::is_shared.
  ASHLAR_HIDDEN static Result<std::unique_ptr<Database>> open(std::string_view path,
                                                              const Options& options,
                                                              bool is_shared = true);
  ASHLAR_HIDDEN static std::unique_ptr<Database> with_delegate(
      std::unique_ptr<rpc::DatabaseDelegate> delegate, const Logger& logger);
  ASHLAR_HIDDEN static Transaction begin(Database& database, const TransactionOptions& options,
                                         const rpc::Attempt& attempt);
  // Null unless the database comes from connect(). Such a database has no engine or indexes.
  static rpc::DatabaseDelegate* delegate(const Database& database) {
    return database.parts_->delegate.get();
  }
  static const std::shared_ptr<TransactionState>& state(const Transaction& transaction) {
    return transaction.state_;
  }
  static const std::shared_ptr<Snapshot::Pin>& pin(const Snapshot& snapshot) {
    return snapshot.pin_;
  }
  static std::vector<Update::Change>& changes(Update& update) { return update.changes_; }
  // As Database::statistics(), but returns the failure of a connection.
  ASHLAR_HIDDEN static Result<Statistics> statistics(const Database& database);
  // As Database::open(), for a replica or a cluster's shard. The caller sets the engine's relay.
  ASHLAR_HIDDEN static Result<std::unique_ptr<Database>> open_follower(
      const std::string& path, const Options& options, const EngineHosting& hosting = {});
  static Engine& engine(const Database& database) { return *database.engine_; }
  static IndexCatalogue& indexes(const Database& database) { return *database.parts_->indexes; }
  // For one call that changes many keys and brings none back. With [TXN-5] and [TXN-6] it might
  // never commit among keys that expire steadily.
  static Transaction& ignoring_expiry(Transaction& transaction) {
    transaction.state_->set_validates_expiry(false);
    return transaction;
  }
  // The transaction that the calling thread's calls join; null if there is none.
  static const Transaction* bound(const Database& database) {
    return database.parts_->thread_transactions().mine();
  }
  static const Transaction* bound_for_write(Database& database) {
    return database.bound_for_write({});
  }
  static Status admit_write(const Transaction& transaction) { return transaction.admit_write(); }
  // Points to the UsageSink, and keeps the parts alive after the Database is gone.
  // Threads get different leases, so that they do not count references in one cache line.
  static std::shared_ptr<void> lease(const Database& database) {
    if (database.leases_.empty()) return nullptr;
    return database.leases_[ShardedCounter::this_thread_shard()];
  }
  // Null if the library has begun the transaction.
  static std::shared_ptr<void> lease(const Transaction& transaction) {
    return rpc::usage_of(transaction).sink;
  }
  // Its state; also null if that is in another process.
  static TransactionState* bound_transaction(const Database& database) {
    const Transaction* const transaction = bound(database);
    return transaction == nullptr ? nullptr : transaction->state_.get();
  }
};

}  // namespace ashlar
