#include "read/entry_estimate.h"

#include <algorithm>
#include <cmath>
#include <random>

#include "base/try.h"
#include "compaction/liveness.h"
#include "env/read_ahead.h"

namespace ashlar {
namespace {

constexpr uint64_t kMaximumSampledTables = 64;
constexpr uint64_t kKeySamplesOfSortedRun = 128;

class LiveShare {
 public:
  LiveShare(const Liveness& liveness, const Table* home) : liveness_(liveness), home_(home) {}

  Status add(const EntryView& entry, double weight) {
    all_ += weight;
    if (!entry.is_live(liveness_.now_ms())) return {};
    ASHLAR_TRY_ASSIGN(const bool is_hidden, liveness_.is_hidden(entry, home_));
    if (!is_hidden) live_ += weight;
    return {};
  }
  uint64_t of(uint64_t entries) const {
    if (all_ == 0) return entries;
    return static_cast<uint64_t>(std::llround(static_cast<double>(entries) * live_ / all_));
  }

 private:
  const Liveness& liveness_;
  const Table* const home_;
  double all_ = 0;
  double live_ = 0;
};

Result<uint64_t> live_keys_of_memtable(const Liveness& liveness, const Memtable& memtable,
                                       std::string_view from, std::string_view to,
                                       uint64_t run_samples) {
  std::shared_ptr<const SortedRuns> sorted;
  memtable.sort(&sorted);
  uint64_t keys = 0;
  EntryView entry;
  for (const auto& run : sorted->runs) {
    const auto find = [&](std::string_view key) {
      return find_in_run(memtable, *run, {memtable, *sorted, key});
    };
    const SortedRuns::Item* const begin = find(from);
    const auto* const end = to.empty() ? run->items().data() + run->items().size() : find(to);
    if (begin >= end) continue;
    const auto items = static_cast<uint64_t>(end - begin);
    const uint64_t samples = std::min(items, std::max(run_samples, kKeySamplesOfSortedRun));
    std::minstd_rand random(begin->record);
    LiveShare share(liveness, nullptr);
    for (uint64_t i = 0; i < samples; ++i) {
      memtable.read_entry_at(begin[(items * i + random() % items) / samples].record, &entry);
      ASHLAR_TRY(share.add(entry, 1));
    }
    keys += share.of(items);
  }
  return keys;
}

// Each with the number of entries that it stands for.
using WeightedTables = std::vector<std::pair<const Table*, uint64_t>>;

// Picks one at random from each stretch of equally many entries, so that the reads do not grow with
// the database.
WeightedTables choose_sampled_tables(const WeightedTables& tables, uint64_t all) {
  if (tables.size() <= kMaximumSampledTables) return tables;
  WeightedTables chosen;
  std::minstd_rand random(tables.size());
  auto table = tables.begin();
  uint64_t before = 0;
  for (uint64_t i = 0; i < kMaximumSampledTables; ++i) {
    const uint64_t begin = all * i / kMaximumSampledTables;
    const uint64_t entries = all * (i + 1) / kMaximumSampledTables - begin;
    const uint64_t picked = begin + random() % entries;
    for (; before + table->second <= picked; ++table) before += table->second;
    if (chosen.empty() || chosen.back().first != table->first) chosen.emplace_back(table->first, 0);
    chosen.back().second += entries;
  }
  return chosen;
}

Result<uint64_t> live_keys_of_tables(const Liveness& liveness, std::string_view from,
                                     std::string_view to, uint64_t all_samples) {
  WeightedTables tables;
  uint64_t all = 0;
  for (const auto& table : liveness.version()->all_tables()) {
    const TableSummary& summary = table->summary;
    if (!before_end(summary.smallest_key, to) || summary.largest_key < from) continue;
    if (liveness.hides_all_of(summary)) continue;
    ASHLAR_TRY_ASSIGN(const uint64_t entries, table->reader->estimate_entries(from, to));
    if (entries > 0) tables.emplace_back(table->reader.get(), entries);
    all += entries;
  }
  tables = choose_sampled_tables(tables, all);
  const auto live_keys_of = [&](std::size_t i) -> Result<uint64_t> {
    const auto& [table, entries] = tables[i];
    LiveShare share(liveness, table);
    const auto add = [&](const EntryView& entry, double weight) {
      return share.add(entry, weight);
    };
    const auto samples = static_cast<uint32_t>(all_samples * entries / all + 2);
    ASHLAR_TRY(table->sample(from, to, samples, add));
    return share.of(entries);
  };
  ReadAhead ahead(tables.size(), [&](std::size_t i) { static_cast<void>(live_keys_of(i).ok()); });
  uint64_t keys = 0;
  for (std::size_t i = 0; i < tables.size(); ++i) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const uint64_t more, live_keys_of(i));
    keys += more;
  }
  return keys;
}

}  // namespace

uint64_t table_entries_of(const Version& version) {
  uint64_t entries = 0;
  for (const auto& table : version.all_tables()) entries += table->summary.entry_count;
  return entries;
}

Result<uint64_t> estimate_entries_in(const ReadView& view, std::string_view from,
                                     std::string_view to) {
  ASHLAR_TRY(view.check_order(false));
  uint64_t entries = view.active->estimate_keys(from, to);
  for (const auto& memtable : view.immutables) entries += memtable->estimate_keys(from, to);
  std::vector<std::shared_ptr<StoredTable>> tables = view.version->all_tables();
  std::erase_if(tables, [&](const auto& table) {
    return !before_end(table->summary.smallest_key, to) || table->summary.largest_key < from;
  });
  ReadAhead ahead(tables.size(), [&](std::size_t i) {
    static_cast<void>(tables[i]->reader->estimate_entries(from, to).ok());
  });
  for (const auto& table : tables) {
    ahead.next();
    ASHLAR_TRY_ASSIGN(const uint64_t some, table->reader->estimate_entries(from, to));
    entries += some;
  }
  return entries;
}

Result<uint64_t> estimate_live_keys_in(const ReadView& view, std::string_view from,
                                       std::string_view to, uint64_t now_ms, uint64_t samples) {
  const Liveness liveness(view.version, view.memtables(), kMaximumSequence, now_ms);
  ASHLAR_TRY_ASSIGN(uint64_t keys, live_keys_of_tables(liveness, from, to, samples));
  for (const auto& memtable : liveness.memtables()) {
    ASHLAR_TRY_ASSIGN(const uint64_t more,
                      live_keys_of_memtable(liveness, *memtable, from, to, samples / 4));
    keys += more;
  }
  return keys;
}

}  // namespace ashlar
