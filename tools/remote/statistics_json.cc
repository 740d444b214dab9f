#include "tools/remote/statistics_json.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "tools/remote/server_errors.h"

namespace ashlar::tools::remote {
namespace {

using StatisticsField = std::pair<const char*, uint64_t Statistics::*>;

constexpr StatisticsField kSummedFields[] = {
    {"sequence", &Statistics::sequence},
    {"partitions", &Statistics::partitions},
    {"value_files", &Statistics::value_files},
    {"value_file_bytes", &Statistics::value_file_bytes},
    {"value_file_live_bytes", &Statistics::value_file_live_bytes},
    {"memtables", &Statistics::memtables},
    {"memtable_entries", &Statistics::memtable_entries},
    {"memtable_bytes", &Statistics::memtable_bytes},
    {"log_segments", &Statistics::log_segments},
    {"log_bytes", &Statistics::log_bytes},
    {"memory_budget", &Statistics::memory_budget},
    {"memory_used", &Statistics::memory_used},
    {"resident_table_bytes", &Statistics::resident_table_bytes},
    {"page_cache_bytes", &Statistics::page_cache_bytes},
    {"page_cache_hits", &Statistics::page_cache_hits},
    {"page_cache_misses", &Statistics::page_cache_misses},
    {"value_cache_bytes", &Statistics::value_cache_bytes},
    {"value_cache_hits", &Statistics::value_cache_hits},
    {"value_cache_misses", &Statistics::value_cache_misses},
    {"gets", &Statistics::gets},
    {"commits", &Statistics::commits},
    {"user_bytes_written", &Statistics::user_bytes_written},
    {"log_bytes_written", &Statistics::log_bytes_written},
    {"flush_bytes_written", &Statistics::flush_bytes_written},
    {"compaction_bytes_read", &Statistics::compaction_bytes_read},
    {"compaction_bytes_written", &Statistics::compaction_bytes_written},
    {"flushes", &Statistics::flushes},
    {"compactions", &Statistics::compactions},
    {"compactions_running", &Statistics::compactions_running},
    {"log_syncs", &Statistics::log_syncs},
    {"write_slowdown_us", &Statistics::write_slowdown_us},
    {"open_snapshots", &Statistics::open_snapshots},
    {"open_transactions", &Statistics::open_transactions},
    {"transaction_conflicts", &Statistics::transaction_conflicts},
    {"scrub_bytes_read", &Statistics::scrub_bytes_read},
    {"scrub_problems", &Statistics::scrub_problems},
    {"scrub_passes", &Statistics::scrub_passes}};
constexpr StatisticsField kGreatestFields[] = {
    {"oldest_snapshot_age_ms", &Statistics::oldest_snapshot_age_ms},
    {"oldest_transaction_age_ms", &Statistics::oldest_transaction_age_ms},
    {"last_scrub_ms", &Statistics::last_scrub_ms}};

template <typename Number>
void keep_greater(const nlohmann::json& object, const char* name, Number* kept) {
  *kept = std::max(*kept, object.at(name).get<Number>());
}

void add_latency(const nlohmann::json& latency, LatencySummary* sum) {
  sum->samples += latency.at("samples").get<uint64_t>();
  keep_greater(latency, "p50_ns", &sum->p50_ns);
  keep_greater(latency, "p90_ns", &sum->p90_ns);
  keep_greater(latency, "p99_ns", &sum->p99_ns);
  keep_greater(latency, "p999_ns", &sum->p999_ns);
  keep_greater(latency, "max_ns", &sum->max_ns);
}

void add_tier(const nlohmann::json& tier, std::vector<TierStatistics>* tiers) {
  const auto name = tier.at("name").get<std::string>();
  auto sum = std::ranges::find(*tiers, name, &TierStatistics::name);
  if (sum == tiers->end()) sum = tiers->insert(sum, {.name = name});
  sum->tables += tier.at("tables").get<uint64_t>();
  sum->entries += tier.at("entries").get<uint64_t>();
  sum->tombstones += tier.at("tombstones").get<uint64_t>();
  sum->bytes += tier.at("bytes").get<uint64_t>();
}

void add_engine(const nlohmann::json& engine, Statistics* sum) {
  for (const auto& [name, field] : kSummedFields) sum->*field += engine.at(name).get<uint64_t>();
  for (const auto& [name, field] : kGreatestFields) keep_greater(engine, name, &(sum->*field));
  keep_greater(engine, "write_amplification", &sum->write_amplification);
  keep_greater(engine, "space_amplification", &sum->space_amplification);
  add_latency(engine.at("get_latency"), &sum->get_latency);
  add_latency(engine.at("set_latency"), &sum->set_latency);
  for (const nlohmann::json& tier : engine.at("tiers")) add_tier(tier, &sum->tiers);
  for (const nlohmann::json& open : engine.at("transactions")) {
    sum->transactions.push_back(
        {open.at("owner").get<std::string>(), open.at("age_ms").get<uint64_t>()});
  }
  sum->writable = sum->writable && engine.at("writable").get<bool>();
  if (sum->state == "ok") sum->state = engine.at("state").get<std::string>();
}

}  // namespace

Status add_statistics_json(std::string_view json, Statistics* sum) {
  try {
    add_engine(nlohmann::json::parse(json), sum);
  } catch (const nlohmann::json::exception&) {
    return unexpected_reply();
  }
  return {};
}

}  // namespace ashlar::tools::remote
