// The commands that a gateway answers for the whole cluster in its own way.
#pragma once

#include "commands/core/command_table.h"

namespace ashlar::cluster {

// PUBLISH and PUBSUB with the subscribers of all nodes.
void add_gateway_commands(redis::CommandTable* table);
// ASH.CHANGES.
void add_gateway_feed(redis::CommandTable* table);
// INFO, ASH.STATS, ASH.SIZE and the like.
void add_gateway_engine_commands(redis::CommandTable* table);

// CLIENT LIST, KILL and UNBLOCK. Without shared settings, only KILL USER covers all nodes.
void add_shared_clients(redis::CommandTable* table, bool shares_settings);
// With shared settings, an id names one connection in the whole cluster.
inline constexpr uint64_t kClientIdsPerNode = 100'000'000'000;
// The error for a command that a gateway runs only by itself, or not for several shards.
Status refuse_on_gateway(const redis::Command& command);

}  // namespace ashlar::cluster
