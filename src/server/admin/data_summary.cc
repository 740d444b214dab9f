#include "server/admin/data_summary.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "base/try.h"
#include "read/entry_estimate.h"
#include "txn/transaction_state.h"

namespace ashlar::redis {
namespace {

// A database with more keys than this is estimated.
constexpr std::size_t kCountedKeys = 10'000;
// A few keys among many deleted ones can be overestimated several times, but hardly beyond this.
constexpr std::size_t kTrustedEstimate = 10 * kCountedKeys;
// The deadlines of this many keys stand for all.
constexpr std::size_t kDescribedKeys = 300;

void add_statistics(const Statistics& part, Statistics* sum) {
  using S = Statistics;
  for (const auto field :
       {&S::sequence, &S::memory_budget, &S::memory_used, &S::memtable_bytes, &S::value_file_bytes,
        &S::log_bytes, &S::page_cache_hits, &S::page_cache_misses, &S::commits, &S::log_syncs,
        &S::flushes, &S::compactions, &S::write_slowdown_us, &S::open_transactions,
        &S::scrub_problems}) {
    sum->*field += part.*field;
  }
  sum->tiers.insert(sum->tiers.end(), part.tiers.begin(), part.tiers.end());
  sum->oldest_transaction_age_ms =
      std::max(sum->oldest_transaction_age_ms, part.oldest_transaction_age_ms);
  sum->writable = sum->writable && part.writable;
  if (sum->state == "ok") sum->state = part.state;
}

Result<uint64_t> estimate_keys(Store& store, int database) {
  const auto view = store.transaction().engine().current_view();
  uint64_t total = 0;
  for (const StoredRange& range : stored_ranges_of(database, "", "")) {
    ASHLAR_TRY_ASSIGN(const uint64_t keys,
                      estimate_live_keys_in(*view, range.from, range.to, store.now_ms()));
    total += keys;
  }
  return total;
}

Result<uint64_t> count_or_estimate_keys(Store& store, int database) {
  ASHLAR_TRY_ASSIGN(const uint64_t estimate, estimate_keys(store, database));
  if (estimate > kTrustedEstimate) return estimate;
  uint64_t keys = 0;
  const auto count = [&](std::string_view) -> Result<bool> { return ++keys <= kCountedKeys; };
  ASHLAR_TRY(store.for_each_key(database, "", "", count));
  return keys <= kCountedKeys ? keys : std::max(keys, estimate);
}

}  // namespace

Result<KeySummary> summarize_store(Store& store, int database) {
  uint64_t keys = 0;
  uint64_t expiring = 0;
  uint64_t total_ttl_s = 0;
  Object object;
  const auto count = [&](std::string_view name) -> Result<bool> {
    ASHLAR_TRY(store.describe({database, name}, &object));
    if (object.expires_at_ms > store.now_ms()) {
      ++expiring;
      total_ttl_s += (object.expires_at_ms - store.now_ms()) / 1000;
    }
    return ++keys <= kDescribedKeys;
  };
  ASHLAR_TRY(store.for_each_key(database, "", "", count));
  const uint64_t mean_ttl_ms = expiring == 0 ? 0 : total_ttl_s / expiring * 1000;
  if (keys <= kDescribedKeys) return KeySummary{keys, expiring, mean_ttl_ms};
  ASHLAR_TRY_ASSIGN(const uint64_t total, count_or_estimate_keys(store, database));
  return KeySummary{total, total * expiring / keys, mean_ttl_ms};
}

namespace {

Result<KeySummary> summarize_shard(Shard& shard, int database, Allowance& allowance) {
  const Shard::Lease lease = shard.try_lease();
  if (!lease || shard.is_standby) return KeySummary();
  TransactionState transaction(shard.engine(),
                               {.isolation = Isolation::kSnapshot, .read_only = true});
  Store store(transaction, shard.ids);
  store.allowance() = allowance;
  Result<KeySummary> summary = summarize_store(store, database);
  allowance = store.allowance();
  return summary;
}

}  // namespace

Statistics summarize_engines(const ServerState& state) {
  Statistics own = state.shard->database().statistics();
  if (state.router == nullptr) return own;
  // No shard can write if the Raft log cannot.
  Statistics sum;
  sum.writable = own.writable;
  sum.state = own.state;
  for (const auto& shard : state.controls.shards()) {
    if (const Shard::Lease lease = shard->try_lease())
      add_statistics(shard->database().statistics(), &sum);
  }
  return sum;
}

MemoryUse summarize_memory(const ServerState& state, const Statistics& engines) {
  uint64_t mapped_pages = 0;
  uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> resident_pages;
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  MemoryUse use;
  use.client_bytes = state.gauges.client_memory_bytes;
  use.used_bytes = engines.memory_used + use.client_bytes;
  use.resident_bytes = resident_pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  use.peak_bytes =
      std::max({static_cast<uint64_t>(usage.ru_maxrss) * 1024, use.used_bytes, use.resident_bytes});
  return use;
}

Result<KeySummary> summarize_keys(const ServerState& state, Store& store, int database) {
  if (state.router == nullptr) return summarize_store(store, database);
  KeySummary sum;
  double total_ttl_ms = 0;
  for (const auto& shard : state.controls.shards()) {
    ASHLAR_TRY_ASSIGN(const KeySummary part, summarize_shard(*shard, database, store.allowance()));
    sum.keys += part.keys;
    sum.expiring += part.expiring;
    total_ttl_ms += static_cast<double>(part.mean_ttl_ms) * static_cast<double>(part.expiring);
  }
  if (sum.expiring != 0)
    sum.mean_ttl_ms = static_cast<uint64_t>(total_ttl_ms / static_cast<double>(sum.expiring));
  return sum;
}

}  // namespace ashlar::redis
