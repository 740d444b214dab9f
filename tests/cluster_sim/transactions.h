// Transactions and queries across shards on the workload's lists, run by the gateway's own code.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "cluster_sim/process.h"
#include "support/history_checker.h"

namespace ashlar::cluster_sim {

inline constexpr uint32_t kLists = 6;

// Each list has a slot of its own.
inline std::string list_key(uint32_t list) {
  return "{list" + std::to_string(list) + "}";
}

// Is given kOk, kUnknown, or another outcome if nothing was done. It is not called after a crash.
using SpanDone = std::function<void(cluster::Outcome)>;

// Reads some lists and appends the values after `*last_value` to some, unless that is null.
void run_transaction(Process& process, World& world, uint64_t* last_value,
                     ObservedTransaction* observed, SpanDone done);
// Reads all lists at a cut.
void run_query(Process& process, World& world, ObservedTransaction* observed, SpanDone done);

// Inside a task: reads the keys and writes them back in one transaction, which holds its locks for
// `duration` in between.
Status touch_keys(Process& process, const std::vector<std::string>& keys, uint64_t duration = 0);

// Whether a leader holds a lock or has not loaded its locks, or has a prepare or decision record.
bool has_transaction_records(const Cluster& cluster);

}  // namespace ashlar::cluster_sim
