// Clients that compete for the values of a unique index across shards.
#pragma once

#include "cluster_sim/process.h"

namespace ashlar::cluster_sim {

// Adds the index, and that of the bookings, to the shards of a founder that has just been set up.
Status create_unique_index(const cluster::GroupContext& context);

// Until `end`, pairs of clients give their documents the same value, some with an expiry time. The
// run fails if a cut then shows a value twice.
void claim_unique_values(Cluster& cluster, uint64_t end);

}  // namespace ashlar::cluster_sim
