// What the parts of a running server share.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ashlar/database.h"
#include "commands/core/command_table.h"
#include "env/shared_threads.h"
#include "server/state/client_registry.h"
#include "server/state/error_counts.h"
#include "server/state/latency_log.h"
#include "server/state/log.h"
#include "server/state/rate_meter.h"
#include "server/state/settings.h"
#include "server/state/shard.h"
#include "server/state/slow_log.h"

namespace ashlar::redis {

class Backups;
class RequestHooks;
class Router;
class Tracking;
class Users;
namespace script_commands {
class ScriptCache;
}

// Totals since the start, or since CONFIG RESETSTAT. Those of each command are in its Command.
struct ServerCounters {
  std::atomic<uint64_t> connections{0};
  std::atomic<uint64_t> rejected_connections{0};
  std::atomic<uint64_t> evicted_clients{0};
  std::atomic<uint64_t> slow_subscribers{0};  // among the evicted clients
  std::atomic<uint64_t> protocol_errors{0};
  std::atomic<uint64_t> error_replies{0};
  std::atomic<uint64_t> input_bytes{0};
  std::atomic<uint64_t> output_bytes{0};
  std::atomic<uint64_t> keyspace_hits{0};
  std::atomic<uint64_t> keyspace_misses{0};
  std::atomic<uint64_t> expired_keys{0};
  std::atomic<uint64_t> expired_fields{0};
  ErrorCounts errors;
  std::atomic<uint64_t> batches{0};  // commits of the writer
  std::atomic<uint64_t> writes{0};   // keys written or deleted by them
  std::atomic<uint64_t> commit_ns{0};
  LatencyHistogram commit_latencies;  // of the batches that wrote
  // From the receipt of a request until its reply is ready to be sent.
  std::atomic<uint64_t> request_ns{0};
  LatencyHistogram request_latencies;
  std::atomic<uint64_t> worker_commands{0};
  std::atomic<uint64_t> optimistic_runs{0};
  std::atomic<uint64_t> optimistic_conflicts{0};
  std::atomic<uint64_t> transaction_conflicts{0};
  std::atomic<uint64_t> swept_collections{0};
  std::atomic<uint64_t> rank_indexes_built{0};
  std::atomic<uint64_t> full_copies{0};  // that replicas began
  std::atomic<uint64_t> resumptions{0};
  std::atomic<uint64_t> refused_resumptions{0};
};

// Current values.
struct ServerGauges {
  std::atomic<uint64_t> blocked_clients{0};
  std::atomic<uint64_t> parked_clients{0};
  std::atomic<uint64_t> watching_clients{0};
  std::atomic<uint64_t> subscribed_clients{0};
  std::atomic<uint64_t> awaited_keys{0};   // by blocked clients
  std::atomic<uint64_t> required_keys{0};  // those whose deletion ends a wait
  std::atomic<uint64_t> streaming_replicas{0};
  std::atomic<uint64_t> client_memory_bytes{0};
  std::atomic<uint64_t> channels{0};
  std::atomic<uint64_t> patterns{0};
  std::atomic<uint64_t> shard_channels{0};
  std::atomic<bool> is_stopping{false};
  std::atomic<bool> is_link_up{false};  // to a primary
  std::atomic<bool> lacks_copy{false};  // an empty replica, until it has its primary's data
  RateMeter command_rate;
  RateMeter input_rate;
  RateMeter output_rate;
};

// The names and values of a section of INFO.
using InfoFields = std::vector<std::pair<std::string, std::string>>;

// What commands ask of the parts above them. None waits, unless it says so.
struct ServerControls {
  // Ends a client's blocking command as if by its timeout, or with an error. False if it has none.
  std::function<bool(uint64_t client_id, bool with_error)> unblock;
  // The same without looking the client up.
  std::function<void(uint64_t client_id, bool with_error)> end_wait;
  // Ends all subscriptions of a client, without replies. On its event loop only.
  std::function<void(uint64_t client_id)> unsubscribe;
  // On the client's event loop. False if the command must reply nothing, and will run again.
  std::function<Result<bool>(const Call& call, std::string_view user, std::string_view password)>
      log_in;
  // Returns to the login and the routing of a new connection.
  std::function<void(const Call& call)> log_out;
  // After a change of the users: closes the connections that it no longer permits.
  std::function<void(const Call& call)> enforce_rules;
  // Apply what the file CONFIG has: the role before the database is opened, and the other
  // settings once the server listens. Both wait for the disk.
  std::function<Status()> restore_role;
  std::function<void()> restore_settings;
  // Records the role for the next start; nullopt is that of a primary. Waits for the disk.
  std::function<Status(const std::optional<net::Address>& primary)> store_role;
  // Makes Server::wait() return.
  std::function<void()> request_stop;
  // Those with clients' data. In a cluster that leaves out ServerState::shard.
  std::function<std::vector<std::shared_ptr<Shard>>()> shards;
  // After CONFIG SET. The caller has a lease.
  std::function<void()> apply_tunables;
  // The same.
  std::function<InfoFields()> describe_replication;
  // The format version of the cluster, or of the database. The caller has a lease.
  std::function<uint64_t()> format_version;
  // Fails if a replica or node has another ICU version, so that no collated index may be created.
  std::function<Status()> check_collated_index;
  // Waits until Tunables::sync_replicas replicas have this commit on disk. False after the timeout.
  std::function<bool(uint64_t sequence)> await_replicas;
};

// Threads: any. The plain fields do not change once the server accepts clients.
struct ServerState {
  Settings settings;  // with every default filled in, and the port that is listened on
  Tunables tunables;
  Log log;
  std::unique_ptr<net::TlsContext> tls;  // null: no TLS
  std::shared_ptr<Users> users;
  std::shared_ptr<Tracking> tracking;
  uint64_t started_ns = 0;  // see steady_ns()
  SharedThreads threads;
  // Declared before `commands`, whose handlers may own threads that use it.
  std::shared_ptr<Shard> shard = std::make_shared<Shard>();
  std::unique_ptr<CommandTable> commands;
  std::shared_ptr<script_commands::ScriptCache> scripts;
  const Command* replica_command = nullptr;  // what the user of a replica must be permitted
  const Command* monitor_command = nullptr;  // and that of a monitor
  Backups* backups = nullptr;                // owned by `commands`
  Router* router = nullptr;                  // of a cluster
  ClientRegistry clients;
  SlowLog slow_log;
  LatencyLog latency_log;
  std::shared_ptr<RequestHooks> hooks;
  ServerCounters counters;
  ServerGauges gauges;
  ServerControls controls;
};

uint64_t total_commands(const ServerState& state);
// Call it once a second.
void sample_rates(ServerState& state);

// The value of replica-announce-ip.
std::string announced_host(const ServerState& state);

// How the server opens its databases.
Options database_options(const ServerState& state);

}  // namespace ashlar::redis
