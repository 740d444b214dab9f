// Metrics of a primary and of a replica. They come from the Replication section of INFO, so that
// the two cannot disagree.
#include <charconv>
#include <map>
#include <optional>
#include <ranges>

#include "net/stream.h"
#include "web/metrics_sources.h"

namespace ashlar::web::replication_metrics {
namespace {

class Fields {
 public:
  explicit Fields(const redis::InfoFields& fields) : values_(fields.begin(), fields.end()) {}
  // From "name=value,name=value".
  explicit Fields(std::string_view list) {
    for (const auto part : std::views::split(list, ',')) {
      const std::string_view item(part.begin(), part.end());
      const std::size_t equals = item.find('=');
      values_.emplace(item.substr(0, equals), item.substr(equals + 1));
    }
  }

  // Empty, or 0, if there is no such field.
  std::string text(const std::string& name) const {
    const auto found = values_.find(name);
    return found == values_.end() ? "" : found->second;
  }
  double number(const std::string& name) const {
    const std::string digits = text(name);
    double value = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), value);
    return value;
  }

 private:
  std::map<std::string, std::string> values_;
};

// Nullopt while the database is being replaced.
std::optional<Fields> describe(const redis::ServerState& server) {
  const redis::Shard::Lease lease = server.shard->try_lease();
  if (!lease) return std::nullopt;
  return Fields(server.controls.describe_replication());
}

void add_link(const Fields& info, MetricSet* metrics) {
  metrics->gauge("primary_link_up", info.text("master_link_status") == "up",
                 "Whether this replica receives its primary's commits.");
  metrics->gauge("replication_lag_commits", info.number("lag_commits"),
                 "Commits of the primary that this replica knows of and has not applied.");
  metrics->gauge("replication_lag_seconds", info.number("lag_seconds"),
                 "Age of this replica's data while it is behind or disconnected.");
  metrics->gauge("full_copy_in_progress", info.number("master_sync_in_progress"),
                 "Whether this replica receives or verifies a full copy.");
  metrics->gauge("full_copy_remaining_bytes", info.number("master_sync_left_bytes"),
                 "Bytes of the full copy that have not arrived.");
}

void add_replicas(const Fields& info, MetricSet* metrics) {
  // Two links can have one address, such as a replica's old and new one. The newer one counts.
  std::map<std::string, Fields> replicas;
  const auto count = static_cast<std::size_t>(info.number("connected_slaves"));
  for (std::size_t i = 0; i < count; ++i) {
    const Fields replica(info.text("slave" + std::to_string(i)));
    const net::Address address{replica.text("ip"), static_cast<uint16_t>(replica.number("port"))};
    replicas.insert_or_assign(address.to_string(), replica);
  }
  metrics->gauge("connected_replicas", count, "Replicas connected to this server.");
  for (const auto& [address, replica] : replicas) {
    const MetricSet::Labels labels{{"replica", address}};
    metrics->gauge("replica_streaming", replica.text("state") == "online",
                   "0 while the replica gets a full copy.", labels);
    metrics->gauge("replica_lag_commits", replica.number("lag_commits"),
                   "Commits that the replica has not acknowledged.", labels);
    metrics->gauge("replica_lag_seconds", replica.number("lag_seconds"),
                   "Age of the oldest commit that the replica has not acknowledged.", labels);
  }
}

}  // namespace
}  // namespace ashlar::web::replication_metrics

namespace ashlar::web {

void add_replication_metrics(const redis::ServerState& server, MetricSet* metrics) {
  metrics->gauge("is_replica", server.shard->is_following.load(),
                 "1 on a replica, 0 on a primary.");
  metrics->gauge("required_replicas", server.tunables.sync_replicas,
                 "Replicas that must have a write before it is acknowledged.");
  metrics->counter("full_copies_total", server.counters.full_copies,
                   "Full copies that this server began to send.");
  metrics->counter("replica_resumptions_total", server.counters.resumptions,
                   "Replicas that resumed from this server's WAL.");
  const auto info = replication_metrics::describe(server);
  if (!info) return;
  if (info->text("role") == "slave") replication_metrics::add_link(*info, metrics);
  replication_metrics::add_replicas(*info, metrics);
}

// A replica that has lost its primary still serves the data that it has.
Status check_replication(const redis::ServerState& server) {
  const auto info = replication_metrics::describe(server);
  if (!info) return Status::busy("the database is being replaced by a copy of the primary's");
  if (info->text("master_sync_in_progress") == "1")
    return Status::busy("the replica is copying its primary");
  if (info->text("master_link_status") == "down" && info->text("slave_repl_offset") == "0")
    return Status::busy("the replica has no data from its primary yet");
  return {};
}

}  // namespace ashlar::web
