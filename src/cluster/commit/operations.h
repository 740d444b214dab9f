// The writes of one branch, as they are sent and stored until they are applied.
//
// They are the writes of the command's Store, without index entries. Each is a kind, a key, a value
// (of a range: its end) and an expiry field. A collection that the transaction creates has a
// provisional id, and gets its real one when the writes are applied.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "cluster/commit/messages.h"
#include "txn/write_set.h"
#include "types/collection_ids.h"

namespace ashlar {
class TransactionState;
}

namespace ashlar::cluster {

inline constexpr uint64_t kProvisionalId = uint64_t{1} << 63;  // a bit of such an id

// Whether it is a member, an item or an owner record.
bool is_collection_record(std::string_view key);
// These replace the id of a collection. A range lies within the records of one.
std::string with_collection_id(std::string_view record_key, uint64_t id);
KeyRange with_collection_id(const KeyRange& records, uint64_t id);
// A head that has no id, or is malformed, stays as it is.
std::string with_mapped_id(std::string_view head, const std::function<uint64_t(uint64_t)>& map);

void append_operation(std::string* operations, const WriteSet::Write& write);
// Operations that change nothing, but are not empty.
std::string placeholder_operations();
// kCorruption if the bytes are malformed.
Status for_each_write(std::string_view operations,
                      const std::function<Status(const WriteSet::Write&)>& visit);
// After an error the caller undoes the writes.
Status apply_operations(std::string_view operations, TransactionState* transaction,
                        redis::CollectionIds* ids);

}  // namespace ashlar::cluster
