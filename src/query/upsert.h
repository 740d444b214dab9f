// The document that an upsert inserts when nothing matches.
#pragma once

#include <string>
#include <string_view>

#include "ashlar/query.h"
#include "ashlar/result.h"
#include "document/json_update.h"
#include "txn/transaction_state.h"

namespace ashlar {

// To be called before the search, so that wrong options fail whether or not something matches.
//   kInvalidArgument  an upsert's options can hide a match, or its key lacks the prefix.
Status check_upsert(std::string_view prefix, std::string_view filter, const QueryOptions& options);

// 24 hexadecimal digits: eight of the seconds since 1970, five of the microseconds, then random.
std::string format_id(uint64_t time_us, uint64_t random);

struct UpsertedDocument {
  std::string key;
  std::string json;
};

// Applies the update to the filter's equalities, and chooses the key. The caller writes it.
//   kInvalidArgument  the equalities contradict each other, or the update does not fit them.
Result<UpsertedDocument> compose_upsert(Env& env, std::string_view prefix, std::string_view filter,
                                        const JsonUpdate& update, const QueryOptions& options);
// The same, with a check of the key.
//   kDuplicate  the key exists.
Result<UpsertedDocument> prepare_upsert(TransactionState& transaction, std::string_view prefix,
                                        std::string_view filter, const JsonUpdate& update,
                                        const QueryOptions& options);
// The kDuplicate of prepare_upsert().
Status upsert_key_exists(std::string_view key);

}  // namespace ashlar
