// Creates a founder's first replicas.
#pragma once

#include <vector>

#include "cluster/group/node_context.h"

namespace ashlar::cluster {

// The logs of a new cluster's groups begin after this entry. It is above 0, so that an empty
// replica always starts with a snapshot.
inline constexpr uint64_t kFirstIndex = 10;

// The data that the folder of a new node holds: a standalone database, or restored shard-N folders.
// kInvalidArgument if a cluster cannot serve it. A standalone database without keys and indexes,
// such as a package's first start creates, is deleted.
Result<std::vector<Seed>> find_seeds(const GroupContext& context);

// kInvalidArgument unless the founders have no seeds, or seeds for each slot once.
Status check_seeds(const Founding& founding);

// May be repeated after a crash. Returns the groups that this node should lead first.
Result<std::vector<GroupId>> set_up_founder(const GroupContext& context);

}  // namespace ashlar::cluster
