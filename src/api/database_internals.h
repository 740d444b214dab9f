// The parts of the public classes, for the layers above them.
#pragma once

#include "api/database_parts.h"
#include "base/sharded_counter.h"

namespace ashlar {

class TransactionState;

// The public headers name it as a friend, so its functions are exported unless they are hidden.
struct DatabaseInternals {
  // As Database::open(), but kBusy has no advice for the API's users. See EngineHosting::is_shared.
  ASHLAR_HIDDEN static Result<std::unique_ptr<Database>> open(std::string_view path,
                                                              const Options& options,
                                                              bool is_shared = true);
  // As Database::open(), for a replica or a cluster's shard. The caller sets the engine's relay.
  ASHLAR_HIDDEN static Result<std::unique_ptr<Database>> open_follower(
      const std::string& path, const Options& options, const EngineHosting& hosting = {});
  ASHLAR_HIDDEN static Result<std::unique_ptr<Database>> on_engine(
      Result<std::unique_ptr<Engine>> engine, const Logger& logger,
      Engine::Role role = Engine::Role::kLeader);
  // Fails if the backend cannot be reached.
  ASHLAR_HIDDEN static Result<std::unique_ptr<Database>> connect(api::MakeBackend make_backend,
                                                                 std::string path,
                                                                 const Options& options);

  static api::DatabaseParts& parts(const Database& database) { return *database.parts_; }
  // Its calls are not checked, and join no transaction.
  static api::DatabaseBackend& backend(const Database& database) {
    return database.parts_->backend();
  }
  // Such a database has no engine or indexes.
  static bool is_connected(const Database& database) { return database.parts_->engine == nullptr; }
  static Engine& engine(const Database& database) { return *database.parts_->engine; }
  static IndexCatalogue& indexes(const Database& database) { return *database.parts_->indexes; }
  // Points to the UsageSink, and keeps the parts alive after the Database is gone.
  // Threads get different leases, so that they do not count references in one cache line.
  static std::shared_ptr<void> lease(const Database& database) {
    if (database.leases_.empty()) return nullptr;
    return database.leases_[ShardedCounter::this_thread_shard()];
  }

  // A transaction that could not be begun returns that failure from each call.
  ASHLAR_HIDDEN static Transaction begin(Database& database, const TransactionOptions& options,
                                         const api::Attempt& attempt);
  // The transaction that the calling thread's calls join; null if there is none.
  static api::TransactionBackend* bound(const Database& database) {
    return database.parts_->threads().mine();
  }
  static api::TransactionBackend& backend(const Transaction& transaction) {
    return transaction.backend_ != nullptr ? *transaction.backend_ : api::ended_transaction();
  }
  // Null after connect(), and for null.
  ASHLAR_HIDDEN static TransactionState* state(api::TransactionBackend* transaction);
  static TransactionState* state(const Transaction& transaction) {
    return state(transaction.backend_.get());
  }
  static uint32_t& depth(Transaction& transaction) { return transaction.depth_; }

  static Snapshot copy(const Snapshot& snapshot) { return {snapshot.sequence_, snapshot.pin_}; }
  static auto& connected(auto& snapshot) { return snapshot.connected_; }
  static Snapshot snapshot_on(std::shared_ptr<api::Backend> reader, uint64_t sequence) {
    Snapshot snapshot(sequence, nullptr);
    snapshot.connected_ = std::make_shared<api::ConnectedSnapshot>(std::move(reader));
    return snapshot;
  }
  static std::vector<Update::Change>& changes(Update& update) { return update.changes_; }
};

}  // namespace ashlar
