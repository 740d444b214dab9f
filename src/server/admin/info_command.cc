// INFO. Clients call it when they connect, so its cost does not grow with the data.
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "base/format_version.h"
#include "base/hex.h"
#include "base/printable.h"
#include "base/release.h"
#include "commands/script/script_cache.h"
#include "server/access/users.h"
#include "server/admin/admin_families.h"
#include "server/admin/backups.h"
#include "server/admin/data_summary.h"
#include "server/run/client.h"
#include "server/run/tracking.h"
#include "server/state/wal_retention.h"

namespace ashlar::redis::info_command {
namespace {

constexpr uint64_t kNsPerSecond = 1'000'000'000;

std::string with_decimals(double value, int decimals) {
  char text[64];
  std::snprintf(text, sizeof(text), "%.*f", decimals, value);
  return text;
}

std::string human_bytes(uint64_t bytes) {
  if (bytes < 1024) return std::to_string(bytes) + "B";
  auto value = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; value >= 1024; value /= 1024) ++unit;
  return with_decimals(value, 2) + "KMGTPE"[unit];
}

std::string random_run_id() {
  std::string id(40, '0');
  for (char& digit : id) digit = kHexadecimalDigits[random_number() % 16];
  return id;
}

// Interpolates within the bucket that holds the percentile.
double percentile_us(const LatencyHistogram& histogram, uint64_t calls, double percent) {
  double left = static_cast<double>(calls) * percent / 100;
  double lower_ns = 0;
  for (std::size_t bucket = 0; bucket < LatencyHistogram::kBuckets; ++bucket) {
    const auto count = static_cast<double>(histogram.count(bucket));
    const auto upper_ns = static_cast<double>(LatencyHistogram::bound_ns(bucket));
    if (count > 0 && count >= left) return (lower_ns + (upper_ns - lower_ns) * left / count) / 1000;
    left -= count;
    lower_ns = upper_ns;
  }
  return lower_ns / 1000;
}

rusage own_usage() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return usage;
}

// The text of one call.
class Report {
 public:
  Report(const ServerState& state, const Backups& backups, std::string_view run_id, Call& call)
      : state_(state),
        backups_(backups),
        run_id_(run_id),
        call_(call),
        engine_(summarize_engines(state)) {}

  Status send() {
    static constexpr std::pair<std::string_view, void (Report::*)()> kSections[] = {
        {"Server", &Report::server},
        {"Clients", &Report::clients},
        {"Memory", &Report::memory},
        {"Persistence", &Report::persistence},
        {"Stats", &Report::stats},
        {"Replication", &Report::replication},
        {"CPU", &Report::cpu},
        {"Modules", &Report::modules},
        {"Ashlar", &Report::ashlar},
        {"Commandstats", &Report::commandstats},
        {"Errorstats", &Report::errorstats},
        {"Latencystats", &Report::latencystats},
        {"Cluster", &Report::cluster}};
    ASHLAR_TRY(call_.allowance().spend(call_.args.size()));
    for (const auto& [title, write] : kSections) {
      if (begin_section(title)) (this->*write)();
    }
    // A gateway asks the shards for this section's lines.
    const bool is_node = state_.router != nullptr;
    if (begin_section("Keyspace") && !is_gateway())
      ASHLAR_TRY(keyspace(is_node ? 1 : kDatabaseCount));
    // A node's port serves only database 0, so other tools must not meet these lines unasked.
    if (is_node && !is_gateway() && call_.args.size() == 2 && is_word(call_.args[1], "databases") &&
        begin_section("Databases")) {
      ASHLAR_TRY(keyspace(kDatabaseCount));
    }
    call_.reply.verbatim(text_);
    return {};
  }

 private:
  // False if the section was not asked for.
  bool begin_section(std::string_view title) {
    const std::string name = to_lower(title);
    const bool is_default = name != "commandstats" && name != "latencystats";
    const Arguments asked = call_.args.subspan(1);
    const auto includes = [&](std::string_view word) {
      return is_word(word, name) || is_word(word, "all") || is_word(word, "everything") ||
             (is_default && is_word(word, "default"));
    };
    if (asked.empty() ? !is_default : std::none_of(asked.begin(), asked.end(), includes)) {
      return false;
    }
    text_.append(text_.empty() ? "# " : "\r\n# ").append(title).append("\r\n");
    return true;
  }

  void add(std::string_view name, std::string_view value) {
    text_.append(name).append(":").append(printable(value)).append("\r\n");
  }
  void add(std::string_view name, uint64_t value) { add(name, std::to_string(value)); }
  void add_bytes(const std::string& name, uint64_t bytes) {
    add(name, bytes);
    add(name + "_human", human_bytes(bytes));
  }
  // For the fields of Redis about things that never happen here.
  void add_zeros(std::initializer_list<std::string_view> names) {
    for (const std::string_view name : names) add(name, "0");
  }

  void server() {
    const uint64_t uptime_s = (steady_ns() - state_.started_ns) / kNsPerSecond;
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    add("redis_version", kRedisVersion);
    add("ashlar_version", release_name());
    add("format_version", state_.controls.format_version());
    add("newest_format_version", kNewestFormat);
    add("redis_mode", shows_cluster() ? "cluster" : "standalone");
    add("os", "Linux");
    add("arch_bits", 8 * sizeof(void*));
    add("multiplexing_api", "epoll");
    add("process_id", getpid());
    add("run_id", run_id_);
    add("tcp_port", state_.settings.port.value_or(0));
    add("server_time_usec", now / std::chrono::microseconds(1));
    add("uptime_in_seconds", uptime_s);
    add("uptime_in_days", uptime_s / 86400);
  }

  void clients() {
    add("connected_clients", state_.clients.size());
    add("maxclients", state_.tunables.max_clients);
    add("blocked_clients", state_.gauges.blocked_clients + state_.gauges.parked_clients);
    add("tracking_clients", state_.tracking->totals().clients);
    add("pubsub_clients", state_.gauges.subscribed_clients);
    add("watching_clients", state_.gauges.watching_clients);
    add("total_watched_keys", WatchTable::total_keys());
    add("total_blocking_keys", state_.gauges.awaited_keys);
    add("total_blocking_keys_on_nokey", state_.gauges.required_keys);
    add_zeros({"cluster_connections"});
  }

  void memory() {
    const MemoryUse use = summarize_memory(state_, engine_);
    add_bytes("used_memory", use.used_bytes);
    add_bytes("used_memory_rss", use.resident_bytes);
    add_bytes("used_memory_peak", use.peak_bytes);
    add("used_memory_overhead", use.used_bytes - engine_.memory_used);
    add("used_memory_dataset", engine_.memory_used);
    add_bytes("total_system_memory", static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) *
                                         static_cast<uint64_t>(sysconf(_SC_PAGESIZE)));
    add("mem_fragmentation_ratio",
        with_decimals(static_cast<double>(use.resident_bytes) /
                          std::max(static_cast<double>(use.used_bytes), 1.0),
                      2));
    add("mem_fragmentation_bytes",
        std::to_string(static_cast<int64_t>(use.resident_bytes - use.used_bytes)));
    const auto scripts = state_.scripts->totals();
    add("number_of_cached_scripts", scripts.count);
    add_bytes("used_memory_scripts", scripts.bytes);
    add_bytes("maxmemory", 0);
    add("maxmemory_policy", "noeviction");
    add("mem_clients_normal", use.client_bytes);
    add("mem_allocator", "libc");
    add("lazyfreed_objects", state_.counters.swept_collections);
    add_zeros({"lazyfree_pending_objects", "active_defrag_running", "mem_not_counted_for_evict"});
  }

  void persistence() {
    const Backups::Progress backup = backups_.progress();
    const uint64_t running_s = (steady_ns() - backup.started_ns) / kNsPerSecond;
    const uint64_t writes = state_.counters.writes;
    add_zeros({"loading", "async_loading"});
    add("rdb_changes_since_last_save", writes - std::min(writes, backup.writes));
    add("rdb_bgsave_in_progress", backup.is_running ? "1" : "0");
    add("rdb_last_save_time", backup.last_success_s);
    add("rdb_last_bgsave_status", backup.has_failed ? "err" : "ok");
    add("rdb_last_bgsave_time_sec", std::to_string(backup.last_duration_s));
    add("rdb_current_bgsave_time_sec", backup.is_running ? std::to_string(running_s) : "-1");
    add("rdb_saves", backup.completed);
    add("aof_enabled", 1);
    add_zeros({"aof_rewrite_in_progress", "aof_rewrite_scheduled"});
    add_zeros({"rdb_last_cow_size", "aof_last_cow_size", "module_fork_in_progress",
               "module_fork_last_cow_size"});
    add("aof_last_rewrite_time_sec", "-1");
    add("aof_current_rewrite_time_sec", "-1");
    add("aof_last_bgrewrite_status", "ok");
    add("aof_last_write_status", engine_.writable ? "ok" : "err");
  }

  void stats() {
    const ServerCounters& counters = state_.counters;
    const ServerGauges& gauges = state_.gauges;
    const uint64_t commands = total_commands(state_);
    add("total_connections_received", counters.connections);
    add("total_commands_processed", commands);
    add("total_net_input_bytes", counters.input_bytes);
    add("total_net_output_bytes", counters.output_bytes);
    add("instantaneous_ops_per_sec", with_decimals(gauges.command_rate.per_second(commands), 0));
    add("instantaneous_input_kbps",
        with_decimals(gauges.input_rate.per_second(counters.input_bytes) / 1024, 2));
    add("instantaneous_output_kbps",
        with_decimals(gauges.output_rate.per_second(counters.output_bytes) / 1024, 2));
    add("client_output_buffer_limit_disconnections", counters.slow_subscribers);
    const DenialLog& denials = state_.users->denials();
    add("acl_access_denied_auth", denials.count("auth"));
    add("acl_access_denied_cmd", denials.count("command"));
    add("acl_access_denied_key", denials.count("key"));
    add("acl_access_denied_channel", denials.count("channel"));
    add("rejected_connections", counters.rejected_connections);
    add("evicted_clients", counters.evicted_clients);
    add("pubsub_channels", state_.gauges.channels);
    add("pubsub_patterns", state_.gauges.patterns);
    add("pubsubshard_channels", state_.gauges.shard_channels);
    add("sync_full", counters.full_copies);
    add("sync_partial_ok", counters.resumptions);
    add("sync_partial_err", counters.refused_resumptions);
    add("total_error_replies", counters.error_replies);
    add("expired_keys", counters.expired_keys);
    add("expired_subkeys", counters.expired_fields + call_.session.lookups.expired_fields);
    add("keyspace_hits", counters.keyspace_hits + call_.session.lookups.hits);
    add("keyspace_misses", counters.keyspace_misses + call_.session.lookups.misses);
    const Tracking::Totals tracked = state_.tracking->totals();
    add("tracking_total_keys", tracked.keys);
    add("tracking_total_items", tracked.items);
    add("tracking_total_prefixes", tracked.prefixes);
    add_zeros({"evicted_keys", "total_forks", "latest_fork_usec", "migrate_cached_sockets",
               "slave_expires_tracked_keys", "active_defrag_hits", "active_defrag_misses",
               "active_defrag_key_hits", "active_defrag_key_misses"});
  }

  void replication() {
    const InfoFields fields = is_gateway()
                                  ? InfoFields{{"role", "master"}, {"connected_slaves", "0"}}
                                  : state_.controls.describe_replication();
    for (const auto& [name, value] : fields) add(name, value);
  }

  void cpu() {
    const auto seconds = [](timeval time) {
      return with_decimals(
          static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6, 6);
    };
    const rusage usage = own_usage();
    add("used_cpu_sys", seconds(usage.ru_stime));
    add("used_cpu_user", seconds(usage.ru_utime));
    add_zeros({"used_cpu_sys_children", "used_cpu_user_children"});
  }

  void modules() {
    add("module", "name=" + std::string(kJsonModuleName) +
                      ",ver=" + std::to_string(kJsonModuleVersion) +
                      ",api=1,filters=0,usedby=[],using=[],options=[]");
  }

  // A gateway looks like a single server.
  bool is_gateway() const {
    return client_of(call_).route.is_gateway() || client_of(call_).route.is_forwarded();
  }
  bool shows_cluster() const { return state_.router != nullptr && !is_gateway(); }

  void cluster() {
    add("cluster_enabled", shows_cluster() ? "1" : "0");
    if (is_gateway()) add("ashlar_gateway", "1");
  }

  void ashlar() {
    const Settings& settings = state_.settings;
    const ServerCounters& counters = state_.counters;
    uint64_t table_bytes = 0;
    for (const TierStatistics& tier : engine_.tiers) table_bytes += tier.bytes;
    const WalRetention retention = wal_retention_of(state_);
    add("ashlar_state", engine_.state);
    add("ashlar_durability", settings.durability == Durability::kDisk ? "disk" : "process");
    const std::pair<std::string_view, uint64_t> fields[] = {
        {"writable", engine_.writable ? 1 : 0},
        {"sequence", engine_.sequence},
        {"memory_budget_bytes", engine_.memory_budget},
        {"memory_bytes", engine_.memory_used},
        {"client_memory_limit_bytes", settings.client_memory.value_or(0)},
        {"client_memory_bytes", state_.gauges.client_memory_bytes},
        {"memtable_bytes", engine_.memtable_bytes},
        {"table_bytes", table_bytes},
        {"value_file_bytes", engine_.value_file_bytes},
        {"log_bytes", engine_.log_bytes},
        {"wal_retention_active", retention.is_active ? 1 : 0},
        {"wal_retention_limit_bytes", state_.tunables.backlog_bytes},
        {"wal_retained_bytes", retention.retained_bytes},
        {"page_cache_hits", engine_.page_cache_hits},
        {"page_cache_misses", engine_.page_cache_misses},
        {"commits", engine_.commits},
        {"log_syncs", engine_.log_syncs},
        {"flushes", engine_.flushes},
        {"compactions", engine_.compactions},
        {"write_slowdown_us", engine_.write_slowdown_us},
        {"open_transactions", engine_.open_transactions},
        {"oldest_transaction_age_ms", engine_.oldest_transaction_age_ms},
        {"scrub_problems", engine_.scrub_problems},
        {"batches", counters.batches},
        {"writes", counters.writes},
        {"worker_commands", counters.worker_commands},
        {"disk_reads", state_.threads.fetches.counters.reads},
        {"writer_disk_reads", state_.threads.fetches.counters.writer_reads},
        {"optimistic_runs", counters.optimistic_runs},
        {"optimistic_conflicts", counters.optimistic_conflicts},
        {"transaction_conflicts", counters.transaction_conflicts},
        {"swept_collections", counters.swept_collections},
        {"rank_indexes_built", counters.rank_indexes_built},
        {"protocol_errors", counters.protocol_errors},
    };
    for (const auto& [name, value] : fields) add("ashlar_" + std::string(name), value);
  }

  void commandstats() {
    for_each_command(*state_.commands, [&](const Command& command) {
      const CommandCounters& counters = command.counters;
      const uint64_t calls = counters.calls;
      if (calls + counters.rejected + counters.failed == 0) return;
      const uint64_t total_us = counters.nanoseconds / 1000;
      const double mean_us =
          calls == 0 ? 0 : static_cast<double>(total_us) / static_cast<double>(calls);
      add("cmdstat_" + std::string(command.name),
          "calls=" + std::to_string(calls) + ",usec=" + std::to_string(total_us) +
              ",usec_per_call=" + with_decimals(mean_us, 2) +
              ",rejected_calls=" + std::to_string(counters.rejected) +
              ",failed_calls=" + std::to_string(counters.failed));
    });
  }

  void errorstats() {
    for (const auto& [code, count] : state_.counters.errors.counts()) {
      add("errorstat_" + code, "count=" + std::to_string(count));
    }
  }

  void latencystats() {
    const std::vector<double> percentiles = state_.tunables.shown_percentiles();
    if (state_.tunables.shows_latencies == 0 || percentiles.empty()) return;
    for_each_command(*state_.commands, [&](const Command& command) {
      const LatencyHistogram& histogram = command.counters.latencies;
      uint64_t calls = 0;
      for (std::size_t i = 0; i < LatencyHistogram::kBuckets; ++i) calls += histogram.count(i);
      if (calls == 0) return;
      std::string line;
      for (const double percent : percentiles) {
        line.append(line.empty() ? "p" : ",p").append(percentile_text(percent)).append("=");
        line.append(with_decimals(percentile_us(histogram, calls, percent), 3));
      }
      add("latency_percentiles_usec_" + std::string(command.name), line);
    });
  }

  Status keyspace(int databases) {
    for (int database = 0; database < databases; ++database) {
      Status added = add_database(database);
      // INFO has to work on a damaged disk too.
      if (!added.is(StatusCode::kCorruption) && !added.is(StatusCode::kIoError)) ASHLAR_TRY(added);
    }
    return {};
  }

  Status add_database(int database) {
    ASHLAR_TRY_ASSIGN(const KeySummary summary, summarize_keys(state_, call_.store, database));
    if (summary.keys == 0) return {};
    add("db" + std::to_string(database), "keys=" + std::to_string(summary.keys) +
                                             ",expires=" + std::to_string(summary.expiring) +
                                             ",avg_ttl=" + std::to_string(summary.mean_ttl_ms));
    return {};
  }

  const ServerState& state_;
  const Backups& backups_;
  const std::string_view run_id_;
  Call& call_;
  const Statistics engine_;
  std::string text_;
};

Status reply_statistics(const ServerState& state, const Call& call) {
  const std::size_t begin = call.reply.position();
  std::size_t count = 0;
  std::vector shards{state.shard};
  if (state.router != nullptr) shards = state.controls.shards();
  for (const auto& shard : shards) {
    const Shard::Lease lease = shard->try_lease();
    if (!lease) continue;
    call.reply.bulk(shard->database().statistics().to_json());
    ++count;
  }
  call.reply.insert_array(begin, count);
  return {};
}

}  // namespace
}  // namespace ashlar::redis::info_command

namespace ashlar::redis {

void add_info_command(ServerState* state, std::shared_ptr<const Backups> backups) {
  const auto info = [state, backups = std::move(backups),
                     run_id = info_command::random_run_id()](Call& call) {
    return info_command::Report(*state, *backups, run_id, call).send();
  };
  const auto statistics = [state](Call& call) {
    return info_command::reply_statistics(*state, call);
  };
  state->commands->add(
      "server",
      {{"info", -1, kNondeterministic, "@dangerous", kNoKeys, info,
        "Reports the server's state and counters.",
        cluster_role(ClusterRole::kInfo, RequestPolicy::kAllShards, ResponsePolicy::kSpecial)},
       {"ash.stats", 1, 0, "@dangerous @ashlar", kNoKeys, statistics,
        "Returns the statistics of each engine as JSON.", cluster_role(ClusterRole::kStatistics)}});
}

}  // namespace ashlar::redis
