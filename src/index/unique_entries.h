// Entries of unique indexes inside a transaction, where uniqueness is checked at the commit.
//
// A unique entry's key holds only the indexed values, so it has room for one document. While
// several documents of a transaction have the same values, the key is "contested": it is deleted,
// and each of the documents has an entry as in an index that is not unique. Queries inside the
// transaction find them all, and savepoints undo them like any other write. No such entry is ever
// committed.
#pragma once

#include <string_view>

#include "ashlar/status.h"
#include "index/entry_changes.h"
#include "index/index.h"
#include "txn/transaction_state.h"

namespace ashlar {

// Adds or removes an exclusive entry. Never returns kDuplicate.
Status apply_unique_change(const EntryChange& change, TransactionState* transaction);

// Gives a contested key to the one document that still claims it, if there is one.
//   kDuplicate  several do; names the index, the values and two documents.
Status settle_unique_entry(const Index& index, std::string_view key, std::string_view first_owner,
                           TransactionState* transaction);

}  // namespace ashlar
