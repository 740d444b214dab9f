// The parts of a Database, for the layers above the public API.
#pragma once

#include "api/database_parts.h"

namespace ashlar {

struct DatabaseInternals {
  // As Database::open(), for a replica or a cluster's shard. The caller sets the engine's relay.
  static Result<std::unique_ptr<Database>> open_follower(const std::string& path,
                                                         const Options& options,
                                                         EngineHosting hosting = {});
  static Engine& engine(const Database& database) { return *database.engine_; }
  static IndexCatalogue& indexes(const Database& database) { return *database.parts_->indexes; }
  // For one call that changes many keys and brings none back. With [TXN-5] it could never commit
  // among keys that expire steadily.
  static Transaction& ignoring_expiry(Transaction& transaction) {
    transaction.state_->set_validates_expiry(false);
    return transaction;
  }
  // The transaction from begin_transaction() on the calling thread; null if there is none.
  static TransactionState* bound_transaction(const Database& database) {
    const Transaction* const bound = database.bound_transaction();
    return bound == nullptr ? nullptr : bound->state_.get();
  }
};

}  // namespace ashlar
