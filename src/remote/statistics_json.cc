#include "remote/statistics_json.h"

#include <algorithm>
#include <span>
#include <utility>

#include "document/json_text.h"
#include "remote/server_errors.h"

namespace ashlar::remote {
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

// A member that another release lacks counts as zero or empty.
uint64_t count_at(const JsonValue& object, const char* name) {
  const JsonValue* const member = object.find(name);
  if (member == nullptr) return 0;
  if (member->kind() == JsonValue::Kind::kUint) return member->as_uint();
  return member->kind() == JsonValue::Kind::kInt ? static_cast<uint64_t>(member->as_int()) : 0;
}

std::string string_at(const JsonValue& object, const char* name) {
  const JsonValue* const member = object.find(name);
  return member != nullptr && member->is_string() ? member->as_text() : std::string();
}

std::span<const JsonValue> list_at(const JsonValue& object, const char* name) {
  const JsonValue* const member = object.find(name);
  if (member == nullptr || !member->is_array()) return {};
  return member->as_array();
}

void keep_greater(const JsonValue& object, const char* name, uint64_t* kept) {
  *kept = std::max(*kept, count_at(object, name));
}

void keep_greater(const JsonValue& object, const char* name, double* kept) {
  const JsonValue* const member = object.find(name);
  const bool is_double = member != nullptr && member->kind() == JsonValue::Kind::kDouble;
  *kept = std::max(*kept,
                   is_double ? member->as_double() : static_cast<double>(count_at(object, name)));
}

void add_latency(const JsonValue* latency, LatencySummary* sum) {
  if (latency == nullptr) return;
  sum->samples += count_at(*latency, "samples");
  keep_greater(*latency, "p50_ns", &sum->p50_ns);
  keep_greater(*latency, "p90_ns", &sum->p90_ns);
  keep_greater(*latency, "p99_ns", &sum->p99_ns);
  keep_greater(*latency, "p999_ns", &sum->p999_ns);
  keep_greater(*latency, "max_ns", &sum->max_ns);
}

void add_tier(const JsonValue& tier, std::vector<TierStatistics>* tiers) {
  const std::string name = string_at(tier, "name");
  auto sum = std::ranges::find(*tiers, name, &TierStatistics::name);
  if (sum == tiers->end()) sum = tiers->insert(sum, {.name = name});
  sum->tables += count_at(tier, "tables");
  sum->entries += count_at(tier, "entries");
  sum->tombstones += count_at(tier, "tombstones");
  sum->bytes += count_at(tier, "bytes");
}

void add_engine(const JsonValue& engine, Statistics* sum) {
  for (const auto& [name, field] : kSummedFields) sum->*field += count_at(engine, name);
  for (const auto& [name, field] : kGreatestFields) keep_greater(engine, name, &(sum->*field));
  keep_greater(engine, "write_amplification", &sum->write_amplification);
  keep_greater(engine, "space_amplification", &sum->space_amplification);
  add_latency(engine.find("get_latency"), &sum->get_latency);
  add_latency(engine.find("set_latency"), &sum->set_latency);
  for (const JsonValue& tier : list_at(engine, "tiers")) add_tier(tier, &sum->tiers);
  for (const JsonValue& open : list_at(engine, "transactions")) {
    sum->transactions.push_back({string_at(open, "owner"), count_at(open, "age_ms")});
  }
  if (sum->state == "ok") sum->state = string_at(engine, "state");
}

}  // namespace

Status add_statistics_json(std::string_view json, Statistics* sum) {
  const Result<JsonValue> engine = parse_json(json);
  const JsonValue* const writable = engine.ok() ? engine->find("writable") : nullptr;
  if (writable == nullptr || writable->kind() != JsonValue::Kind::kBool) return unexpected_reply();
  sum->writable = sum->writable && writable->as_bool();
  add_engine(*engine, sum);
  return {};
}

}  // namespace ashlar::remote
