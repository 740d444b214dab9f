// REPLICAOF, FAILOVER, WAIT, ROLE, ASH.UPGRADE, and the commands that servers send each other.
#pragma once

#include <memory>

#include "server/replica/replication.h"

namespace ashlar::redis {

// *replication is set before the first command runs, except in a cluster.
void add_replication_commands(ServerState* state, const std::unique_ptr<Replication>* replication);
// The Replication section of INFO. The caller has a lease.
InfoFields describe_replication(const ServerState& state, const Replication& replication);

}  // namespace ashlar::redis
