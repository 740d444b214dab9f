// A whole cluster in one thread, under faults that follow from a seed. See docs/TESTING.md.
#pragma once

#include <cstdint>

#include "cluster_sim/world.h"

namespace ashlar::cluster_sim {

// Founds a cluster, injects faults under load, heals it, and checks what clients and replicas have.
Outcome simulate(uint64_t seed, bool prints_trace = false);

}  // namespace ashlar::cluster_sim
