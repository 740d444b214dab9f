// Copies a replica's checkpoint from one simulated disk to another.
#pragma once

#include "cluster_sim/process.h"

namespace ashlar::cluster_sim {

// Takes the place of src/cluster/driver/snapshots.h. It ends in Host::snapshot_sent().
void transfer_snapshot(Cluster& cluster, Process& sender, Replica& replica,
                       const cluster::Envelope& envelope);

}  // namespace ashlar::cluster_sim
