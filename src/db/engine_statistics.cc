// Collects the statistics of the engine's parts.
#include <algorithm>
#include <utility>

#include "compaction/value_references.h"
#include "db/engine.h"

namespace ashlar {
namespace {

void count_table(const StoredTable& table, TierStatistics* tier) {
  ++tier->tables;
  tier->entries += table.summary.entry_count;
  tier->tombstones += table.summary.tombstone_count + table.summary.range_tombstone_count;
  tier->bytes += table.summary.file_bytes;
}

void fill_tiers(const Version& version, Statistics* statistics) {
  TierStatistics runs{.name = "runs"};
  TierStatistics fragments{.name = "fragments"};
  TierStatistics bottom{.name = "bottom"};
  for (const auto& run : version.runs) {
    for (const auto& table : run->tables) count_table(*table, &runs);
  }
  for (const auto& partition : version.partitions) {
    for (const auto& table : partition->fragments) count_table(*table, &fragments);
    if (partition->bottom) count_table(*partition->bottom, &bottom);
  }
  statistics->partitions = version.partitions.size();
  for (const auto& [number, file] : version.value_files) {
    ++statistics->value_files;
    statistics->value_file_bytes += file->summary.file_bytes;
  }
  double live = static_cast<double>(bottom.bytes);
  for (const auto& [number, bytes] : referenced_bytes(version)) {
    statistics->value_file_live_bytes += bytes;
    const auto found = version.value_files.find(number);
    if (found == version.value_files.end() || found->second->summary.value_bytes == 0) continue;
    // As they are stored.
    const ValueFileSummary& file = found->second->summary;
    live += static_cast<double>(bytes) * static_cast<double>(file.file_bytes) /
            static_cast<double>(file.value_bytes);
  }
  const auto all = static_cast<double>(runs.bytes + fragments.bytes + bottom.bytes +
                                       statistics->value_file_bytes);
  statistics->space_amplification = live > 0 ? all / live : 1;
  statistics->tiers = {std::move(runs), std::move(fragments), std::move(bottom)};
}

void count_memtables(const ReadView& view, Statistics* statistics) {
  const auto count = [&](const Memtable& memtable) {
    ++statistics->memtables;
    statistics->memtable_entries += memtable.entry_count();
    statistics->memtable_bytes += memtable.used_bytes();
  };
  count(*view.active);
  for (const auto& memtable : view.immutables) count(*memtable);
}

// The counters begin at the opening, but flushes and compactions also write the data from before
// it, and an SSTable has a minimum size. Returns 0 while those bytes could dominate the ratio.
double write_amplification_of(const Statistics& s, uint64_t bytes_at_opening) {
  constexpr uint64_t kTableOverheadBytes = uint64_t{1} << 20;
  constexpr uint64_t kMaximumUnrelatedRatio = 10;
  const uint64_t to_tables = s.flush_bytes_written + s.compaction_bytes_written;
  const uint64_t written = s.log_bytes_written + to_tables;
  const uint64_t unrelated =
      std::min(written, bytes_at_opening + std::min(to_tables, kTableOverheadBytes));
  if (s.user_bytes_written <= unrelated / kMaximumUnrelatedRatio) return 0;
  return static_cast<double>(written) / static_cast<double>(s.user_bytes_written);
}

}  // namespace

Statistics Engine::statistics() const {
  const Status state = health_.writable();
  Statistics s;
  s.sequence = views_.visible();
  count_memtables(*views_.current(), &s);
  fill_tiers(*versions_.current(), &s);
  const LogStatistics log = health_.is_deferred() ? LogStatistics() : log_.statistics();
  s.log_segments = log.segments;
  s.log_bytes = log.segment_bytes;
  s.log_bytes_written = log.bytes_written;
  s.log_syncs = log.syncs;
  s.memory_budget = pools_.budget.limit();
  s.memory_used = pools_.budget.used();
  s.resident_table_bytes = pools_.budget.used(MemoryUse::kTable);
  const auto cache = pools_.page_cache.statistics();
  s.page_cache_bytes = cache.bytes;
  s.page_cache_hits = cache.hits;
  s.page_cache_misses = cache.misses;
  const auto values = pools_.value_cache.statistics();
  s.value_cache_bytes = values.bytes;
  s.value_cache_hits = values.hits;
  s.value_cache_misses = values.misses;
  s.gets = counters_.gets.total();
  s.commits = counters_.commits.load();
  s.user_bytes_written = counters_.user_bytes.load();
  s.flush_bytes_written = counters_.flush_bytes.load();
  s.compaction_bytes_read = counters_.merge_bytes_read.load();
  s.compaction_bytes_written = counters_.merge_bytes_written.load();
  s.write_amplification = write_amplification_of(s, counters_.bytes_at_opening.load());
  s.flushes = counters_.flushes.load();
  s.compactions = counters_.merges.load();
  s.compactions_running = counters_.merge_running.load() ? 1 : 0;
  s.write_slowdown_us = throttle_.slept_us();
  snapshots_.registry().describe(context_.env.monotonic_ns(), &s);
  s.transaction_conflicts = counters_.conflicts.load(std::memory_order_relaxed);
  s.get_latency = counters_.get_latency.summary();
  s.set_latency = counters_.set_latency.summary();
  const ScrubStatistics scrub = scrub_.statistics();
  s.scrub_bytes_read = scrub.bytes;
  s.scrub_problems = scrub.problems;
  s.scrub_passes = scrub.passes;
  s.last_scrub_ms = scrub.last_pass_ms;
  s.writable = state.ok();
  for (const Status& each : {state, scheduler_.error(), damage_.damage_left()}) {
    if (each.ok()) continue;
    s.state = each.to_string();
    break;
  }
  return s;
}

}  // namespace ashlar
