// Lookups that are made only for their disk reads (env/read_ahead.h). No transaction records them,
// they skip huge values, and they ignore errors. Keys are stored keys.
#pragma once

#include <string_view>

#include "txn/transaction_state.h"

namespace ashlar {

// The caller holds a snapshot at `sequence`.
void probe_key(const Engine& engine, SequenceNumber sequence, std::string_view key,
               bool wants_value);
// What the indexes read for a set in that transaction: the old document and unique entries.
void probe_set(const TransactionState& transaction, std::string_view key, std::string_view value);

}  // namespace ashlar
