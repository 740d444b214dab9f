#include "web/metrics.h"

#include "base/try.h"
#include "web/metrics_sources.h"

namespace ashlar::web {

std::string metrics_text(const redis::ServerState& server) {
  MetricSet metrics;
  metrics.gauge("ready", check_readiness(server).ok(), "Whether /readyz answers with 200.");
  add_server_metrics(server, &metrics);
  add_engine_metrics(server, &metrics);
  server.router != nullptr ? add_cluster_metrics(server, &metrics)
                           : add_replication_metrics(server, &metrics);
  return metrics.text();
}

// The reasons need no password, so they name no path and no key.
Status check_readiness(const redis::ServerState& server) {
  if (server.gauges.is_stopping) return Status::busy("the server is stopping");
  ASHLAR_TRY(check_engines(server));
  return server.router != nullptr ? check_cluster(server) : check_replication(server);
}

}  // namespace ashlar::web
