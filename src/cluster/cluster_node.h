// A server as a node of a cluster.
#pragma once

#include <memory>

#include "server/clustering.h"

namespace ashlar::cluster {

// For Server::start(), with Settings::cluster filled in.
std::unique_ptr<redis::Clustering> make_cluster_node();
// For Extensions::add_commands. A standalone server needs it too: its users' rules may name them.
void add_cluster_commands(redis::CommandTable* table);

}  // namespace ashlar::cluster
