// How transactions across shards bear on a commit that a shard's leader is about to propose.
#pragma once

#include "cluster/commit/lock_table.h"
#include "db/engine.h"

namespace ashlar::cluster {

// For background work: kConflict if the commit changes something that a branch has locked.
Status check_unlocked(Engine& engine, const Commit& commit, const LockTable& locks);
// [2PC-3] Such a commit must not be refused.
bool ends_prepared_branch(const Commit& commit);
// Whether a full disk should admit it: it ends a prepared branch, or but for the protocol's own
// records it only frees space.
bool needs_no_space(const Engine& engine, const Commit& commit);

}  // namespace ashlar::cluster
