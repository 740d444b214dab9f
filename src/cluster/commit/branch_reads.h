// How a shard answers the reads of transactions across shards.
#pragma once

#include <string_view>

#include "cluster/commit/messages.h"
#include "server/state/shard.h"

namespace ashlar {
class IndexSet;
class TransactionState;
}  // namespace ashlar

namespace ashlar::cluster {

// The name and slot of a stored key that is not a system key of another kind.
std::string_view name_of_stored(std::string_view key);
LockId slot_of_stored(std::string_view key);
// A head is always read, and a plain value only if `wants_plain`.
Result<StoredRow> read_row(TransactionState& transaction, std::string_view key, bool wants_plain);
// Whether a unique entry that replaces `old` takes a value that another document may hold. A longer
// life does so too, since the old one may end before the commit.
bool is_new_claim(const StoredRow& old, std::string_view value, uint64_t expiry);
bool has_unique_index(const IndexSet& indexes);

// Answers kGet, kScan, kClaims or kProbe. It leaves out the keys of slots other than the request's,
// but kProbe returns such a document as a row that does not exist. kClaims marks the values that a
// document has already in the same way.
Result<Response> serve_read(const Request& request, TransactionState& transaction,
                            const IndexSet& indexes);
// kConflict if one of the request's keys or ranges has changed since that commit, which a snapshot
// must hold.
Status check_reads(const Request& request, Engine& engine, SequenceNumber since);
// kConflict if a client's key among those reads has expired since `earlier`, or if they are too
// many to tell.
Status check_unexpired(const Request& request, TransactionState& earlier, uint64_t now_ms);

// Of a kLock, by a trial of its operations on the state that `batch` began with. Nullopt if the
// request names none, or if the trial fails.
std::optional<Footprint> find_footprint(const Request& request, const TransactionState& batch);

// The part of check_reads() that needs the disk. Returns the commit up to which it has passed, or
// 0.
SequenceNumber check_flushed_reads(const Request& request, const Engine& engine,
                                   SequenceNumber since);
// Makes the reads of the request's keys and operations, as far as the thread's ReadBuffer has room.
void probe_keys_and_writes(const Request& request, const TransactionState& transaction);

}  // namespace ashlar::cluster
