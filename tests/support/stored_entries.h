// Reading and writing below the public classes, as the server does: stored keys, heads included.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "api/database_internals.h"
#include "ashlar/database.h"
#include "base/head_mark.h"
#include "base/try.h"
#include "txn/transaction_state.h"

namespace ashlar {

inline std::shared_ptr<TransactionState> begin_stored(const Database& database) {
  return std::make_shared<TransactionState>(DatabaseInternals::engine(database),
                                            TransactionOptions{},
                                            &DatabaseInternals::indexes(database));
}

// Commits one set with this expiry field.
inline Status put_stored(const Database& database, std::string_view key, std::string_view value,
                         uint64_t expiry = 0) {
  const auto transaction = begin_stored(database);
  ASHLAR_TRY(transaction->set_until(key, value, expiry));
  return transaction->commit();
}

inline Status put_head(const Database& database, std::string_view key, std::string_view value,
                       uint64_t deadline_ms = 0) {
  return put_stored(database, key, value, head_expiry(deadline_ms));
}

}  // namespace ashlar
