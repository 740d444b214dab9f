// What an operator can set.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "ashlar/options.h"
#include "base/mutex.h"
#include "commands/core/effects.h"
#include "commands/script/script_commands.h"
#include "net/stream.h"
#include "net/tls.h"

namespace ashlar::redis {

struct ClusterSettings {
  bool is_enabled() const { return !founders.empty() || join; }

  uint16_t port = 6481;
  std::string secret{};
  // One of these two. A member of a cluster uses them only to find nodes that have moved.
  std::vector<net::Address> founders{};
  std::optional<net::Address> join{};
  int64_t founds_until_s = INT64_MAX;  // since 1970; after that `founders` serve only to join
  bool shares_settings = false;
  int shards = 0;            // 0: the usual number
  std::size_t replicas = 0;  // of each shard; 0: the cluster's present number
  std::string zone{};
  // Where the others reach this node. Unset: its entry in `founders`, or else its first bound
  // address and `port`.
  std::optional<net::Address> advertised{};
  // Where clients are redirected to. An empty host means that of the cluster address, and a port of
  // 0 the bound one.
  net::Address announced{};
  uint16_t gateway_port = 0;              // 0: none
  uint16_t announced_gateway_port = 0;    // to clients in Sentinel mode; 0: `gateway_port`
  std::string gateway_name = "mymaster";  // in SENTINEL MASTERS
};

struct AdminSettings {
  uint16_t port = 6480;  // 0: none
  std::vector<std::string> bind{};
  // In lower case. The Host header may also name an IP address, localhost or this machine.
  std::vector<std::string> hosts{};
};

// Nullopt if it is not a numeric address.
std::optional<bool> is_loopback(const std::string& address);

// As they were when the server started. A reload changes ServerState::tls and ServerState::users.
struct Settings {
  // One on which other machines could reach the clients' port or the admin port.
  std::optional<std::string> remote_address() const;

  std::string dir;
  std::vector<std::string> bind{"127.0.0.1"};
  // Unset: no TCP. 0: any free port.
  std::optional<uint16_t> port = 6479;
  std::string unix_socket{};
  Durability durability = Durability::kDisk;
  // The engine's budget; unset: its default.
  std::optional<std::size_t> memory{};
  // For all clients' requests, replies and open transactions together. Unset: half of the engine's
  // budget, between 64 MiB and 2 GiB.
  std::optional<std::size_t> client_memory{};
  // Event loops; 0: one for every two cores.
  unsigned threads = 0;
  // Of the user `default`. Empty: it has none, unless the users file gives it one.
  std::string password{};
  std::string users_file{};
  bool allows_remote_without_password = false;
  bool has_folder_socket = true;
  net::TlsSettings tls{.accepts = true};
  AdminSettings admin{};
  // Starts as a replica of this server.
  std::optional<net::Address> primary{};
  // For the link to a primary. Empty: `password`.
  std::string primary_password{};
  std::string primary_user{};  // empty: `default`
  // By which a primary lists this replica. Empty: the address that the link comes from.
  std::string announced_host{};
  ClusterSettings cluster{};
  // Where SAVE adds backups.
  std::string backup_dir{};
  // Null: the real one. Tests pass a simulated disk.
  Env* env = nullptr;
};

// What CONFIG SET can change while the server runs.
//
// Threads: any.
struct Tunables {
  // The classes of keyspace events that this server publishes.
  EventClasses published_events() const {
    const EventClasses own = keyspace_events.load(std::memory_order_relaxed);
    return (own & (kKeyspaceChannel | kKeyeventChannel)) != 0 ? own : 0;
  }
  // Those, and what other servers publish for it.
  EventClasses reported_events() const {
    return published_events() | replica_events.load(std::memory_order_relaxed);
  }
  std::vector<double> shown_percentiles() const {
    const Locked lock(mutex);
    return percentiles;
  }

  std::atomic<uint64_t> max_clients{20000};
  // Closes a client that has been idle so long, unless it is blocked or subscribed. 0: never.
  std::atomic<uint64_t> idle_timeout_s{0};
  // The largest argument and string. Half of the client memory is a further limit.
  std::atomic<uint64_t> max_bulk_bytes{uint64_t{512} << 20};
  std::atomic<uint64_t> chunks_strings{0};  // see types/string_rewrites.h
  std::atomic<uint64_t> transaction_age_ms{30000};
  std::atomic<uint64_t> snapshot_age_ms{3'600'000};
  // Negative: the slow log is off.
  std::atomic<int64_t> slow_log_threshold_us{10000};
  std::atomic<uint64_t> slow_log_length{128};
  std::atomic<uint64_t> latency_threshold_ms{0};  // 0: the latency log is off
  std::atomic<uint64_t> shows_latencies{1};       // in INFO
  std::atomic<uint64_t> denial_log_length{128};
  // notify-keyspace-events, and what replicas or gateways have asked for because of theirs.
  std::atomic<EventClasses> keyspace_events{0};
  std::atomic<EventClasses> replica_events{0};
  std::atomic<uint64_t> tracked_keys{1'000'000};  // 0: only memory limits them
  ScriptLimits scripts;
  // See Options::log_retention.
  std::atomic<uint64_t> backlog_bytes{uint64_t{1} << 30};
  // A replication link that is silent for so long is closed.
  std::atomic<uint64_t> link_timeout_s{60};
  // A write is acknowledged only once so many replicas have it on disk.
  std::atomic<uint64_t> sync_replicas{0};
  std::atomic<uint64_t> sync_timeout_ms{10000};
  // Sentinel promotes the replica with the lowest, but never one with 0.
  std::atomic<uint64_t> replica_priority{100};
  std::atomic<uint64_t> announced_port{0};  // to a primary; 0: the bound one
  // Whether a replica answers reads while its link is down.
  std::atomic<uint64_t> serves_stale_data{1};
  // Of each shard. A replica that is further behind needs a snapshot.
  std::atomic<uint64_t> raft_log_bytes{uint64_t{32} << 20};
  // The replicas of a node that is down for so long are rebuilt on other nodes. 0: never.
  std::atomic<uint64_t> rebuild_after_s{600};

  mutable Mutex mutex;
  std::string primary_password ASHLAR_GUARDED_BY(mutex);
  std::optional<std::string> announced_host ASHLAR_GUARDED_BY(mutex);  // overrides the setting
  std::vector<double> percentiles ASHLAR_GUARDED_BY(mutex){50, 99, 99.9};
};

}  // namespace ashlar::redis
