// A whole cluster in one thread, under faults that follow from a seed. See TESTING.md.
#pragma once

#include <cstdint>
#include <functional>

#include "cluster_sim/faults.h"

namespace ashlar::cluster_sim {

using Script = std::function<void(Cluster&)>;

// Founds a cluster without clients, balancer or faults, for a test of one chosen course of events.
Outcome run_script(uint64_t seed, NodeId nodes, const Script& script, bool prints_trace = false,
                   int shards = 0, bool with_unique_index = false);

// Founds a cluster, injects faults under load, heals it, and checks what clients and replicas have.
Outcome simulate(uint64_t seed, Focus focus = Focus::kNone, bool prints_trace = false);
// The same with several shards, and transactions and queries across them.
Outcome simulate_transactions(uint64_t seed, Focus focus = Focus::kNone, bool prints_trace = false);
// Injects one fault that never heals, and checks that whatever still has a quorum makes progress.
Outcome simulate_lasting_fault(uint64_t seed, Focus focus = Focus::kNone,
                               bool prints_trace = false);

}  // namespace ashlar::cluster_sim
