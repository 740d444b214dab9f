// The commands that a gateway answers for the whole cluster in its own way.
#pragma once

#include "commands/core/command_table.h"

namespace ashlar::cluster {

// SENTINEL, and PUBLISH and PUBSUB with the subscribers of all nodes.
void add_gateway_commands(redis::CommandTable* table);
// ASH.CHANGES.
void add_gateway_feed(redis::CommandTable* table);
// INFO, ASH.STATS, ASH.SIZE, ASH.VERIFY and the like, which must all be declared before.
void add_gateway_engine_commands(redis::CommandTable* table);

// The error for a command that a gateway runs only by itself, or not for several shards.
Status refuse_on_gateway(const redis::Command& command);

}  // namespace ashlar::cluster
