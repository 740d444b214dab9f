#include "api/approximate_size.h"

#include <algorithm>
#include <random>

#include "api/engine_backend.h"
#include "base/try.h"
#include "base/value_pointer.h"
#include "table/table_iterator.h"

namespace ashlar {
namespace {

// For each sorted run of a memtable, and for each SSTable that the range covers in part.
constexpr uint32_t kSizeSamples = 512;
// So many entries cost about as much to read as the samples.
constexpr uint64_t kMostScannedEntries = 8192;

// Has no bytes if the value is in the entry itself.
ValueReference pointed_value_of(const EntryView& entry) {
  ValuePointer pointer;
  if (!entry.value_is_pointer || !ValuePointer::decode(entry.value, &pointer)) return {};
  return {pointer.file_number, pointer.length};
}

uint64_t memtable_bytes_in(const Memtable& memtable, const StoredRange& range) {
  std::shared_ptr<const SortedRuns> sorted;
  memtable.sort(&sorted);
  uint64_t bytes = 0;
  for (const auto& run : sorted->runs) {
    const auto* const begin = find_in_run(memtable, *run, {memtable, *sorted, range.from});
    const auto* const end = range.to.empty()
                                ? run->items().data() + run->items().size()
                                : find_in_run(memtable, *run, {memtable, *sorted, range.to});
    if (begin >= end) continue;
    const auto items = static_cast<uint64_t>(end - begin);
    const uint64_t samples = std::min<uint64_t>(items, kSizeSamples);
    std::minstd_rand random(begin->record);
    uint64_t sampled_bytes = 0;
    for (uint64_t i = 0; i < samples; ++i) {
      EntryView entry;
      memtable.read_entry_at(begin[(items * i + random() % items) / samples].record, &entry);
      sampled_bytes += entry.key.size() + entry.value.size() + pointed_value_of(entry).bytes;
    }
    bytes += sampled_bytes * items / samples;
  }
  return bytes;
}

double compressed_bytes_of(const Version& version, const ValueReference& values) {
  const auto bytes = static_cast<double>(values.bytes);
  const auto file = version.value_files.find(values.file_number);
  if (file == version.value_files.end()) return bytes;
  const ValueFileSummary& summary = file->second->summary;
  if (summary.file_bytes >= summary.value_bytes) return bytes;
  return bytes * static_cast<double>(summary.file_bytes) / static_cast<double>(summary.value_bytes);
}

double all_pointed_bytes(const Version& version, const TableSummary& summary) {
  double bytes = 0;
  for (const auto& values : summary.value_references) bytes += compressed_bytes_of(version, values);
  return bytes;
}

Result<double> scan_pointed_bytes(const Version& version, const Table& table, std::string_view from,
                                  std::string_view to) {
  double bytes = 0;
  const auto entries = table.new_iterator();
  for (entries->seek(from, kMaximumSequence);
       entries->valid() && before_end(entries->entry().key, to); entries->next()) {
    bytes += compressed_bytes_of(version, pointed_value_of(entries->entry()));
  }
  ASHLAR_TRY(entries->status());
  return bytes;
}

// The bytes in value files that the table's entries in the range point to. One page can point to
// most of them, and samples misjudge it, so a small range or a small remainder is scanned.
Result<double> pointed_bytes_in(const Version& version, const StoredTable& stored,
                                const StoredRange& range) {
  const Table& table = *stored.reader;
  ASHLAR_TRY_ASSIGN(const uint64_t entries, table.estimate_entries(range.from, range.to));
  if (entries <= kMostScannedEntries)
    return scan_pointed_bytes(version, table, range.from, range.to);
  const double all = all_pointed_bytes(version, stored.summary);
  ASHLAR_TRY_ASSIGN(const uint64_t before,
                    range.from.empty() ? uint64_t{0} : table.estimate_entries({}, range.from));
  ASHLAR_TRY_ASSIGN(const uint64_t after,
                    range.to.empty() ? uint64_t{0} : table.estimate_entries(range.to, {}));
  if (before + after <= kMostScannedEntries) {
    ASHLAR_TRY_ASSIGN(const double head,
                      before == 0 ? 0.0 : scan_pointed_bytes(version, table, {}, range.from));
    ASHLAR_TRY_ASSIGN(const double tail,
                      after == 0 ? 0.0 : scan_pointed_bytes(version, table, range.to, {}));
    return std::max(all - head - tail, 0.0);
  }
  double bytes = 0;
  double weights = 0;
  const auto add = [&](const EntryView& entry, double weight) {
    weights += weight;
    bytes += weight * compressed_bytes_of(version, pointed_value_of(entry));
    return Status();
  };
  ASHLAR_TRY(table.sample(range.from, range.to, kSizeSamples, add));
  return weights > 0 ? std::min(bytes / weights * static_cast<double>(entries), all) : 0.0;
}

Result<double> table_bytes_in(const Version& version, const StoredTable& table,
                              const StoredRange& range) {
  const TableSummary& summary = table.summary;
  if (summary.entry_count == 0 || summary.largest_key < range.from ||
      !before_end(summary.smallest_key, range.to)) {
    return 0.0;
  }
  auto bytes = static_cast<double>(summary.file_bytes);
  const bool covers_end = before_end(summary.largest_key, range.to);
  if (covers_end && !(summary.smallest_key < range.from))
    return bytes + all_pointed_bytes(version, summary);
  ASHLAR_TRY_ASSIGN(const double start, table.reader->share_before(range.from));
  double end = 1;
  if (!covers_end) {
    ASHLAR_TRY_ASSIGN(end, table.reader->share_before(range.to));
  }
  bytes *= std::max(end - start, 0.0);
  if (summary.value_references.empty()) return bytes;
  ASHLAR_TRY_ASSIGN(const double pointed, pointed_bytes_in(version, table, range));
  return bytes + pointed;
}

}  // namespace

Result<uint64_t> approximate_stored_size(const Engine& engine, const StoredRange& range) {
  ASHLAR_TRY(engine.check_process());
  uint64_t bytes = 0;
  if (!before_end(range.from, range.to)) return bytes;
  const std::shared_ptr<const ReadView> view = engine.current_view();
  for (const auto& memtable : view->memtables()) bytes += memtable_bytes_in(*memtable, range);
  for (const auto& table : view->version->all_tables()) {
    ASHLAR_TRY_ASSIGN(const double more, table_bytes_in(*view->version, *table, range));
    bytes += static_cast<uint64_t>(more);
  }
  return bytes;
}

Result<uint64_t> api::EngineBackend::approximate_size(Bytes from, Bytes to) {
  const auto size_of = [&](bool exists, const StoredRange& range) -> Result<uint64_t> {
    if (!exists) return uint64_t{0};
    return approximate_stored_size(engine_, range);
  };
  const StoredRanges ranges = stored_ranges(from, to);
  ASHLAR_TRY_ASSIGN(const uint64_t below, size_of(ranges.has_below, ranges.below));
  ASHLAR_TRY_ASSIGN(const uint64_t behind, size_of(ranges.has_behind, ranges.behind));
  return below + behind;
}

}  // namespace ashlar
