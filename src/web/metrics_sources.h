// The parts of a scrape, and what each contributes to readiness. None reads the data or waits for
// the writer.
#pragma once

#include "server/state/server_state.h"
#include "web/metrics_set.h"

namespace ashlar::web {

// The process, its clients and their commands.
void add_server_metrics(const redis::ServerState& server, MetricSet* metrics);

// Each database, the memory of all, and their disk.
void add_engine_metrics(const redis::ServerState& server, MetricSet* metrics);
Status check_disk_space(const redis::ServerState& server);

// Not in a cluster.
void add_replication_metrics(const redis::ServerState& server, MetricSet* metrics);
Status check_replication(const redis::ServerState& server);

// Only in a cluster.
void add_cluster_metrics(const redis::ServerState& server, MetricSet* metrics);
Status check_cluster(const redis::ServerState& server);

}  // namespace ashlar::web
