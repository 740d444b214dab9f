// Reads and raises a database's format version in a transaction; see base/format_version.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "ashlar/result.h"

namespace ashlar {
class TransactionState;
}

namespace ashlar::redis {

Result<uint64_t> read_format_version(TransactionState& transaction);

// Writes nothing if the database has that version or a later one. The caller has made sure that
// the servers with copies of the database support the version.
Status raise_format_version(TransactionState& transaction, uint64_t version);

// [FMT-1] Whether the transaction may write records of that version. If the engine allows it,
// the database is raised in the same transaction; otherwise that is left to the cluster.
Result<bool> try_format_version(TransactionState& transaction, uint64_t version);

// The message for something that has to wait for a raise. `subject` is such as "the gateway".
std::string format_refusal(std::string_view subject, uint64_t version);

}  // namespace ashlar::redis
