#include "web/metrics.h"

#include "base/try.h"
#include "web/metrics_sources.h"

namespace ashlar::web {
namespace {

MetricSet metrics_with_readiness(bool is_ready) {
  MetricSet metrics;
  metrics.gauge("ready", is_ready, "Whether /readyz answers with 200.");
  return metrics;
}

}  // namespace

std::string metrics_text_without_server() {
  return metrics_with_readiness(false).text();
}

std::string metrics_text(const redis::ServerState& server) {
  MetricSet metrics = metrics_with_readiness(check_readiness(server).ok());
  add_server_metrics(server, &metrics);
  add_engine_metrics(server, &metrics);
  server.router != nullptr ? add_cluster_metrics(server, &metrics)
                           : add_replication_metrics(server, &metrics);
  return metrics.text();
}

// The reasons need no password, so they name no path and no key.
Status check_readiness(const redis::ServerState& server) {
  if (server.gauges.is_stopping) return Status::busy("the server is stopping");
  // This comes first, because the other checks may wait for a disk that hangs.
  if (server.router != nullptr) ASHLAR_TRY(check_cluster(server));
  ASHLAR_TRY(check_liveness(server));
  ASHLAR_TRY(check_disk_space(server));
  return server.router != nullptr ? Status() : check_replication(server);
}

}  // namespace ashlar::web
