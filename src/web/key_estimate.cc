#include "web/key_estimate.h"

#include <memory>
#include <utility>
#include <vector>

#include "base/try.h"
#include "compaction/liveness.h"
#include "read/entry_estimate.h"

namespace ashlar::web {
namespace {

Result<double> live_share(const Liveness& liveness, const Table& table, const StoredRange& range,
                          uint32_t samples) {
  double all = 0;
  double live = 0;
  const auto add = [&](const EntryView& entry, double weight) -> Status {
    all += weight;
    if (!entry.is_live(liveness.now_ms())) return {};
    ASHLAR_TRY_ASSIGN(const bool is_hidden, liveness.is_hidden(entry, &table));
    if (!is_hidden) live += weight;
    return {};
  };
  ASHLAR_TRY(table.sample(range.from, range.to, samples, add));
  return all > 0 ? live / all : 1.0;
}

// Samples of memtables read no page, so the engine's own number of them is affordable.
Result<uint64_t> keys_of_memtables(const ReadView& view, const StoredRange& range,
                                   uint64_t now_ms) {
  ReadView memtables;
  memtables.version = std::make_shared<Version>();
  memtables.active = view.active;
  memtables.immutables = view.immutables;
  return estimate_live_keys_in(memtables, range.from, range.to, now_ms);
}

}  // namespace

Result<uint64_t> estimate_keys(const ReadView& view, const StoredRange& range, uint64_t now_ms,
                               uint64_t samples) {
  const Liveness liveness(view.version, view.memtables(), kMaximumSequence, now_ms);
  std::vector<std::pair<const Table*, uint64_t>> tables;
  uint64_t all = 0;
  for (const auto& table : view.version->all_tables()) {
    const TableSummary& summary = table->summary;
    if (!before_end(summary.smallest_key, range.to) || summary.largest_key < range.from) continue;
    uint64_t entries = summary.entry_count;
    if (summary.smallest_key < range.from || !before_end(summary.largest_key, range.to)) {
      ASHLAR_TRY_ASSIGN(entries, table->reader->estimate_entries(range.from, range.to));
    }
    if (entries == 0 || liveness.hides_all_of(summary)) continue;
    tables.emplace_back(table->reader.get(), entries);
    all += entries;
  }
  ASHLAR_TRY_ASSIGN(uint64_t keys, keys_of_memtables(view, range, now_ms));
  for (const auto& [table, entries] : tables) {
    const auto own_samples = static_cast<uint32_t>(samples * entries / all + 2);
    ASHLAR_TRY_ASSIGN(const double share, live_share(liveness, *table, range, own_samples));
    keys += static_cast<uint64_t>(share * static_cast<double>(entries));
  }
  return keys;
}

}  // namespace ashlar::web
