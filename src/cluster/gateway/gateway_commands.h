// The commands that a gateway answers for the whole cluster in its own way.
#pragma once

#include "commands/core/command_table.h"

namespace ashlar::cluster {

// SENTINEL, and PUBLISH and PUBSUB with the subscribers of all nodes.
void add_gateway_commands(redis::CommandTable* table);

}  // namespace ashlar::cluster
