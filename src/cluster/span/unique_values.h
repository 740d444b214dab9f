// Unique indexes in a cluster. Each shard's index covers its own documents, so a write that gives a
// document a new value locks that value on every shard, and looks for it there.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "cluster/span/shard_access.h"
#include "txn/write_set.h"

namespace ashlar {
class IndexSet;
class TransactionState;
}  // namespace ashlar

namespace ashlar::cluster {

class SpanBackend;

// Whether the writes of a shard's batch, from the `first` on, give a document a new unique value.
Result<bool> takes_unique_value(TransactionState& batch, std::size_t first,
                                const IndexSet& indexes);
// The same for the writes of a transaction across shards. False if the access fails.
bool takes_unique_value(ShardAccess& access, SpanBackend& backend);

// kDuplicate if `operations`, which `writes` come to, would give two documents one value. It adds
// the deletion of a document that is in the way only because a split has left its copy behind.
// The commands of a pipeline fail if one of them might do so alone.
Status check_unique_values(ShardAccess& access, const WriteSet& writes, bool is_pipeline,
                           ByShard<std::string>* operations);

// A kDuplicate for each value that documents of different shards have in that index, which is
// built, up to `limit` of them.
Result<std::vector<Status>> find_duplicates(const Coordinator& coordinator,
                                            std::shared_ptr<const Cut> cut,
                                            const std::string& index, std::size_t limit);

}  // namespace ashlar::cluster
