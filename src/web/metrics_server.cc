// Metrics of the process, its clients and their commands.
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <functional>
#include <map>

#include "base/format_version.h"
#include "base/release.h"
#include "care/backup_status.h"
#include "env/posix/posix_env.h"
#include "net/tls.h"
#include "server/access/users.h"
#include "server/admin/admin_families.h"
#include "server/admin/backups.h"
#include "web/metrics_sources.h"

namespace ashlar::web::server_metrics {
namespace {

using redis::ServerState;

// There is a histogram for each command, so it has fewer buckets.
constexpr std::size_t kBucketsPerCommandBound = 2;

struct CommandTotals {
  uint64_t calls = 0;
  uint64_t rejected = 0;
  uint64_t failed = 0;
  Durations durations;
};

void add_process(const ServerState& server, MetricSet* metrics) {
  const bool is_synced = server.settings.durability == Durability::kDisk;
  metrics->gauge("build_info", 1, "The server's version and fixed settings, in the labels.",
                 {{"version", std::string(release_name())},
                  {"mode", server.router != nullptr ? "cluster" : "standalone"},
                  {"durability", is_synced ? "disk" : "process"}});
  if (const redis::Shard::Lease lease = server.shard->try_lease()) {
    metrics->gauge("format_version", server.controls.format_version(),
                   "The format version of the database or cluster.");
  }
  metrics->gauge("newest_format_version", kNewestFormat,
                 "The newest format version that this server supports.");
  metrics->gauge("uptime_seconds", seconds_of(redis::steady_ns() - server.started_ns, 1e9),
                 "Time since the server started.");
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  for (const auto& [mode, time] : {std::pair("user", usage.ru_utime), {"system", usage.ru_stime}}) {
    metrics->counter("cpu_seconds_total", seconds_of(time.tv_sec * 1'000'000 + time.tv_usec, 1e6),
                     "CPU time of all threads.", {{"mode", mode}});
  }
  uint64_t mapped_pages = 0;
  uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
  metrics->gauge("resident_memory_bytes", resident_pages * sysconf(_SC_PAGESIZE),
                 "Resident memory of the process.");
}

void add_clients(const ServerState& server, MetricSet* metrics) {
  const redis::ServerCounters& counters = server.counters;
  const redis::ServerGauges& gauges = server.gauges;
  metrics->gauge("connected_clients", server.clients.size(),
                 "Open connections, including replication links and the console's.");
  metrics->gauge("max_clients", server.tunables.max_clients, "The limit on connections.");
  metrics->gauge("blocked_clients", gauges.blocked_clients + gauges.parked_clients,
                 "Clients that wait in a blocking command, for replicas or for a leader.");
  metrics->counter("connections_total", counters.connections, "Connections accepted.");
  metrics->counter("rejected_connections_total", counters.rejected_connections,
                   "Connections refused because of the limit.");
  metrics->counter("evicted_clients_total", counters.evicted_clients,
                   "Clients disconnected because of the limit on client memory.");
  metrics->gauge("client_memory_bytes", gauges.client_memory_bytes,
                 "Memory of requests, replies and open transactions.");
  metrics->gauge("client_memory_limit_bytes", server.settings.client_memory.value_or(0),
                 "The limit on client memory.");
  metrics->counter("network_received_bytes_total", counters.input_bytes, "Bytes from clients.");
  metrics->counter("network_sent_bytes_total", counters.output_bytes, "Bytes to clients.");
  metrics->gauge("pubsub_channels", gauges.channels + gauges.shard_channels,
                 "Channels with a subscriber.");
}

void add_security(const ServerState& server, MetricSet* metrics) {
  const redis::DenialLog& denials = server.users->denials();
  metrics->counter("failed_logins_total", denials.failed_logins(),
                   "Logins with a wrong user or password.");
  metrics->counter("denied_commands_total", denials.denied_commands(),
                   "Commands refused by ACL rules.");
  if (server.tls == nullptr) return;
  metrics->counter("tls_failed_handshakes_total", server.tls->failed_handshakes(),
                   "Failed TLS handshakes of accepted connections.");
  if (const auto expiry = server.tls->expiry()) {
    metrics->gauge("tls_certificate_expiry_timestamp_seconds", expiry->time_since_epoch().count(),
                   "When the certificate, or one of its chain, expires.");
  }
}

// Of the commands that were used.
std::map<std::string_view, CommandTotals> sum_commands(const ServerState& server) {
  std::map<std::string_view, CommandTotals> totals;
  const auto add = [&](const redis::Command& command) {
    const redis::CommandCounters& counters = command.counters;
    if (counters.calls == 0 && counters.rejected == 0) return;
    CommandTotals& sum = totals[command.name];
    sum.calls += counters.calls;
    sum.rejected += counters.rejected;
    sum.failed += counters.failed;
    sum.durations.add(counters.latencies, counters.nanoseconds);
  };
  redis::for_each_command(*server.commands, add);
  return totals;
}

void add_commands(const ServerState& server, MetricSet* metrics) {
  Durations all;
  for (const auto& [name, sum] : sum_commands(server)) {
    const MetricSet::Labels labels{{"command", std::string(name)}};
    metrics->counter("commands_total", sum.calls,
                     "Commands executed, including those inside EXEC and scripts.", labels);
    metrics->counter("commands_failed_total", sum.failed,
                     "Commands that were executed and returned an error.", labels);
    metrics->counter("commands_rejected_total", sum.rejected,
                     "Commands refused or redirected before their execution.", labels);
    metrics->histogram("command_latency_seconds", sum.durations,
                       "Execution time of each command, without its commit.", labels,
                       kBucketsPerCommandBound);
    std::ranges::transform(all.counts, sum.durations.counts, all.counts.begin(), std::plus());
    all.total_ns += sum.durations.total_ns;
  }
  metrics->histogram("command_duration_seconds", all,
                     "Execution time of all commands together, without their commits.");
}

void add_waits(const ServerState& server, MetricSet* metrics) {
  Durations requests;
  requests.add(server.counters.request_latencies, server.counters.request_ns);
  metrics->histogram(
      "request_duration_seconds", requests,
      "Time from a request's receipt to its reply, with queueing, reads and commit.");
  const ReadPool::Counters& disk = server.threads.fetches.counters;
  metrics->counter("disk_reads_total", disk.reads, "Reads for requests that went to the disk.");
  metrics->counter("disk_read_seconds_total", static_cast<double>(disk.nanoseconds) / 1e9,
                   "Time that those reads took.");
  metrics->gauge("disk_reads_pending", disk.pending_reads, "Reads that are queued or in flight.");
  metrics->counter("writer_disk_reads_total", disk.writer_reads,
                   "Disk reads for which a writer waited.");
  metrics->counter("optimistic_runs_total", server.counters.optimistic_runs,
                   "Attempts to run a long write on a worker.");
  metrics->counter("optimistic_conflicts_total", server.counters.optimistic_conflicts,
                   "Such attempts that were discarded because their data had changed.");
}

void add_backups(const ServerState& server, MetricSet* metrics) {
  const redis::Backups::Progress backups = server.backups->progress();
  BackupStatus status =
      BackupStatus::read(*real_env(), join_path(server.settings.dir, kBackupStatusFileName));
  // A single SAVE must not hide that the schedule has stopped.
  if (status.interval_s == 0 && backups.completed > 0) {
    status.backed_up_s =
        std::max(status.backed_up_s, static_cast<uint64_t>(backups.last_success_s));
  }
  for (const BackupMetric& metric : kBackupMetrics) {
    metrics->gauge(metric.name, status.*metric.field, metric.help);
  }
  metrics->counter("backups_total", backups.completed, "Backups that have succeeded.");
  metrics->counter("backup_failures_total", backups.failed, "Backups that have failed.");
  metrics->gauge("backup_failed", backups.has_failed, "Whether the last backup has failed.");
}

void add_outcomes(const redis::ServerCounters& counters, MetricSet* metrics) {
  Durations commits;
  commits.add(counters.commit_latencies, counters.commit_ns);
  metrics->histogram("commit_duration_seconds", commits,
                     "Time to commit a batch of writes, with its sync, replicas or Raft round.");
  metrics->counter("written_keys_total", counters.writes, "Stored keys written or deleted.");
  metrics->counter("error_replies_total", counters.error_replies, "Error replies of any kind.");
  metrics->counter("protocol_errors_total", counters.protocol_errors, "Malformed requests.");
  metrics->counter("transaction_conflicts_total", counters.transaction_conflicts,
                   "Transactions that failed because of a concurrent write.");
}

}  // namespace
}  // namespace ashlar::web::server_metrics

namespace ashlar::web {

void add_server_metrics(const redis::ServerState& server, MetricSet* metrics) {
  server_metrics::add_process(server, metrics);
  server_metrics::add_clients(server, metrics);
  server_metrics::add_security(server, metrics);
  server_metrics::add_commands(server, metrics);
  server_metrics::add_waits(server, metrics);
  server_metrics::add_backups(server, metrics);
  server_metrics::add_outcomes(server.counters, metrics);
}

}  // namespace ashlar::web
