#include "read/entry_estimate.h"

#include <algorithm>
#include <cmath>
#include <random>

#include "base/try.h"
#include "compaction/liveness.h"

namespace ashlar {
namespace {

// For all SSTables together, and for each sorted run of a memtable.
constexpr uint64_t kKeySamplesOfTables = 512;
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
                                       std::string_view from, std::string_view to) {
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
    const uint64_t samples = std::min(items, kKeySamplesOfSortedRun);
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

Result<uint64_t> live_keys_of_tables(const Liveness& liveness, std::string_view from,
                                     std::string_view to) {
  std::vector<std::pair<const Table*, uint64_t>> tables;
  uint64_t all = 0;
  for (const auto& table : liveness.version()->all_tables()) {
    const TableSummary& summary = table->summary;
    if (!before_end(summary.smallest_key, to) || summary.largest_key < from) continue;
    if (liveness.hides_all_of(summary)) continue;
    uint64_t entries = summary.entry_count;
    if (summary.smallest_key < from || !before_end(summary.largest_key, to)) {
      ASHLAR_TRY_ASSIGN(entries, table->reader->estimate_entries(from, to));
    }
    if (entries > 0) tables.emplace_back(table->reader.get(), entries);
    all += entries;
  }
  uint64_t keys = 0;
  for (const auto& [table, entries] : tables) {
    LiveShare share(liveness, table);
    const auto add = [&](const EntryView& entry, double weight) {
      return share.add(entry, weight);
    };
    const auto samples = static_cast<uint32_t>(kKeySamplesOfTables * entries / all + 2);
    ASHLAR_TRY(table->sample(from, to, samples, add));
    keys += share.of(entries);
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
  uint64_t entries = view.active->estimate_keys(from, to);
  for (const auto& memtable : view.immutables) entries += memtable->estimate_keys(from, to);
  for (const auto& table : view.version->all_tables()) {
    const TableSummary& summary = table->summary;
    if (!before_end(summary.smallest_key, to) || summary.largest_key < from) continue;
    ASHLAR_TRY_ASSIGN(const uint64_t some, table->reader->estimate_entries(from, to));
    entries += some;
  }
  return entries;
}

Result<uint64_t> estimate_live_keys_in(const ReadView& view, std::string_view from,
                                       std::string_view to, uint64_t now_ms) {
  const Liveness liveness(view.version, view.memtables(), kMaximumSequence, now_ms);
  ASHLAR_TRY_ASSIGN(uint64_t keys, live_keys_of_tables(liveness, from, to));
  for (const auto& memtable : liveness.memtables()) {
    ASHLAR_TRY_ASSIGN(const uint64_t more, live_keys_of_memtable(liveness, *memtable, from, to));
    keys += more;
  }
  return keys;
}

}  // namespace ashlar
