// REPLICAOF, FAILOVER, WAIT, ROLE, and the commands that servers send each other.
#pragma once

#include "server/replica/replication.h"

namespace ashlar::redis {

void add_replication_commands(ServerState* state, Replication* replication);
// The Replication section of INFO. The caller has a lease.
InfoFields describe_replication(const ServerState& state, const Replication& replication);

}  // namespace ashlar::redis
