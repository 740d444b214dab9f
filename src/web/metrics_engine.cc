// Metrics of each database, of the memory of all, and of their disk.
#include <sys/statvfs.h>

#include <array>
#include <optional>

#include "db/engine.h"
#include "server/state/wal_retention.h"
#include "web/engine_shards.h"
#include "web/metrics.h"
#include "web/metrics_sources.h"

namespace ashlar::web::engine_metrics {
namespace {

using redis::ServerState;
using redis::Shard;

// The engine reports a full disk until a write succeeds, but a server that is not ready gets no
// writes. With this much free space the disk counts as usable again.
constexpr uint64_t kRecoveredDiskBytes = uint64_t{256} << 20;
// With less, the disk is full although small writes still fit into the preallocated WAL.
constexpr uint64_t kExhaustedDiskBytes = uint64_t{1} << 20;
// A flush needs a few new files at once.
constexpr uint64_t kExhaustedInodes = 4;

// In the order of MemoryUse.
constexpr std::array kMemoryUses{"memtables",   "wal",        "resident_files", "page_cache",
                                 "value_cache", "compaction", "queries",        "metadata"};
static_assert(kMemoryUses.size() == static_cast<std::size_t>(MemoryUse::kCount));

struct NamedShard {
  std::string name;  // empty outside a cluster
  std::shared_ptr<Shard> shard;
};

struct DiskSpace {
  uint64_t size_bytes = 0;
  uint64_t available_bytes = 0;
  uint64_t free_bytes = 0;  // with the blocks that are reserved for root
  uint64_t inodes = 0;      // 0 where their number is not fixed
  uint64_t available_inodes = 0;
};

std::vector<NamedShard> all_databases(const ServerState& server) {
  const cluster::SlotRouter* const router = slot_router_of(server);
  if (router == nullptr) return {{"", server.shard}};
  std::vector<NamedShard> all{{"raft-log", server.shard}};
  for (const auto& replica : router->view().replicas())
    all.push_back({shard_label(replica->group), replica->shard});
  return all;
}

std::optional<DiskSpace> disk_space(const ServerState& server) {
  struct statvfs volume{};
  if (statvfs(server.settings.dir.c_str(), &volume) != 0) return std::nullopt;
  return DiskSpace{volume.f_blocks * volume.f_frsize, volume.f_bavail * volume.f_frsize,
                   volume.f_bfree * volume.f_frsize, volume.f_files, volume.f_favail};
}

bool is_disk_full(const ServerState& server, const Engine& engine) {
  const DiskSpace disk = disk_space(server).value_or(DiskSpace());
  if (disk.inodes != 0 && disk.available_inodes < kExhaustedInodes) return true;
  if (engine.is_out_of_space()) return disk.available_bytes < kRecoveredDiskBytes;
  return disk.size_bytes != 0 && disk.free_bytes < kExhaustedDiskBytes;
}

void add_health(const Statistics& of, MetricSet* metrics) {
  metrics->gauge("writable", of.writable, "0 after a failure that needs a restart.");
  metrics->gauge("healthy", of.state == "ok",
                 "0 while writes, flushes or compactions fail, or a file is known to be damaged.");
  metrics->counter("scrub_read_bytes_total", of.scrub_bytes_read,
                   "Bytes checked by the background scrub.");
  metrics->counter("scrub_problems_total", of.scrub_problems, "Damage found by the scrub.");
}

void add_writes(const Statistics& of, MetricSet* metrics) {
  metrics->gauge("sequence", of.sequence, "The number of the last visible commit.");
  metrics->counter("commits_total", of.commits, "Commits to the engine.");
  metrics->counter("user_written_bytes_total", of.user_bytes_written,
                   "Bytes of the keys and values committed.");
  metrics->counter("write_stall_seconds_total", seconds_of(of.write_slowdown_us, 1e6),
                   "Time for which writes were throttled or waited for a flush.");
  metrics->gauge("wal_bytes", of.log_bytes, "Size of the WAL's files, including spare ones.");
  metrics->gauge("wal_segments", of.log_segments, "Files of the WAL, including spare ones.");
  metrics->counter("wal_written_bytes_total", of.log_bytes_written, "Bytes written to the WAL.");
  metrics->counter("wal_syncs_total", of.log_syncs, "Syncs of the WAL.");
  metrics->gauge("memtables", of.memtables, "The active memtable and those awaiting a flush.");
  metrics->gauge("memtable_bytes", of.memtable_bytes, "Bytes of the records in memtables.");
  metrics->gauge("open_transactions", of.open_transactions, "Open transactions.");
  metrics->gauge("oldest_transaction_age_seconds", seconds_of(of.oldest_transaction_age_ms, 1e3),
                 "Age of the oldest open transaction.");
}

void add_files(const Statistics& of, MetricSet* metrics) {
  for (const TierStatistics& tier : of.tiers) {
    const MetricSet::Labels level{{"level", tier.name}};
    metrics->gauge("level_tables", tier.tables, "SSTables in the level.", level);
    metrics->gauge("level_bytes", tier.bytes, "Size of the level's SSTables.", level);
    metrics->gauge("level_entries", tier.entries, "Versions of keys in the level.", level);
    metrics->gauge("level_tombstones", tier.tombstones, "Tombstones in the level.", level);
  }
  metrics->gauge("partitions", of.partitions, "Key ranges that are compacted separately.");
  metrics->gauge("value_files", of.value_files, "Files of large values.");
  metrics->gauge("value_file_bytes", of.value_file_bytes, "Size of the files of large values.");
}

void add_cache(const std::string& name, uint64_t hits, uint64_t misses, MetricSet* metrics) {
  metrics->counter("cache_hits_total", hits, "Lookups that hit the cache.", {{"cache", name}});
  metrics->counter("cache_misses_total", misses, "Lookups that missed it.", {{"cache", name}});
}

void add_jobs(const Statistics& of, const JobLog::Contents& jobs, MetricSet* metrics) {
  metrics->counter("flushes_total", of.flushes, "Memtables written to SSTables.");
  metrics->counter("flush_written_bytes_total", of.flush_bytes_written, "Bytes flushes wrote.");
  metrics->counter("flush_seconds_total", seconds_of(jobs.flush_ns, 1e9),
                   "Duration of the finished flushes.");
  metrics->counter("compactions_total", of.compactions, "Finished compactions.");
  metrics->gauge("compactions_running", of.compactions_running, "Running compactions.");
  metrics->counter("compaction_read_bytes_total", of.compaction_bytes_read,
                   "Bytes compactions read.");
  metrics->counter("compaction_written_bytes_total", of.compaction_bytes_written,
                   "Bytes compactions wrote.");
  metrics->counter("compaction_seconds_total", seconds_of(jobs.compaction_ns, 1e9),
                   "Duration of the finished compactions.");
}

void add_database(const ServerState& server, const Engine& engine, MetricSet* metrics) {
  const Statistics statistics = engine.statistics();
  metrics->gauge("disk_full", is_disk_full(server, engine), "1 while writes lack disk space.");
  add_health(statistics, metrics);
  add_writes(statistics, metrics);
  add_files(statistics, metrics);
  add_cache("page", statistics.page_cache_hits, statistics.page_cache_misses, metrics);
  add_cache("value", statistics.value_cache_hits, statistics.value_cache_misses, metrics);
  add_jobs(statistics, engine.job_log().contents(), metrics);
}

void add_retention(const ServerState& server, MetricSet* metrics) {
  const redis::WalRetention retention = redis::wal_retention_of(server);
  metrics->gauge("wal_retention_active", retention.is_active,
                 "Whether old WAL is kept for change feeds and replicas.");
  metrics->gauge("wal_retention_limit_bytes", server.tunables.backlog_bytes,
                 "The setting repl-backlog-size.");
  metrics->gauge("wal_retained_bytes", retention.retained_bytes,
                 "WAL kept for change feeds and replicas, as of the last flush.");
}

using MemoryByUse = std::array<uint64_t, kMemoryUses.size()>;

void add_memory(const ServerState& server, const MemoryByUse& memory, MetricSet* metrics) {
  uint64_t used = 0;
  for (std::size_t use = 0; use < memory.size(); ++use) {
    used += memory[use];
    metrics->gauge("memory_bytes", memory[use], "The engine's memory, by its use.",
                   {{"use", kMemoryUses[use]}});
  }
  metrics->gauge("memory_used_bytes", used, "The engine's memory that counts against the budget.");
  metrics->gauge("memory_budget_bytes", server.settings.memory.value_or(0),
                 "The engine's memory budget.");
}

}  // namespace
}  // namespace ashlar::web::engine_metrics

namespace ashlar::web {

void add_engine_metrics(const redis::ServerState& server, MetricSet* metrics) {
  engine_metrics::MemoryByUse memory{};
  for (const auto& [name, shard] : engine_metrics::all_databases(server)) {
    metrics->set_shard(name);
    const redis::Shard::Lease lease = shard->try_lease();
    metrics->gauge("database_open", static_cast<bool>(lease),
                   "0 while the database is being replaced by a copy, or cannot be opened.");
    if (!lease) continue;
    engine_metrics::add_database(server, shard->engine(), metrics);
    for (std::size_t use = 0; use < memory.size(); ++use)
      memory[use] += shard->engine().memory_budget().used(static_cast<MemoryUse>(use));
  }
  metrics->set_shard("");
  engine_metrics::add_retention(server, metrics);
  engine_metrics::add_memory(server, memory, metrics);
  if (const auto disk = engine_metrics::disk_space(server)) {
    metrics->gauge("disk_size_bytes", disk->size_bytes, "Size of the data's file system.");
    metrics->gauge("disk_available_bytes", disk->available_bytes, "Free space on it.");
    metrics->gauge("disk_inodes", disk->inodes, "Its inodes; 0 if their number is not fixed.");
    metrics->gauge("disk_available_inodes", disk->available_inodes, "Free inodes on it.");
  }
}

Status check_liveness(const redis::ServerState& server) {
  for (const auto& [name, shard] : engine_metrics::all_databases(server)) {
    const redis::Shard::Lease lease = shard->try_lease();
    if (lease && !shard->engine().statistics().writable) {
      return Status::busy((name.empty() ? "the database" : "shard " + name) +
                          " has failed and accepts no writes; see the server's log");
    }
  }
  return {};
}

Status check_disk_space(const redis::ServerState& server) {
  for (const auto& [name, shard] : engine_metrics::all_databases(server)) {
    const redis::Shard::Lease lease = shard->try_lease();
    if (lease && engine_metrics::is_disk_full(server, shard->engine()))
      return Status::busy("the disk is full");
  }
  return {};
}

}  // namespace ashlar::web
