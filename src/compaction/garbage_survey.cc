#include "compaction/garbage_survey.h"

#include <algorithm>
#include <map>

#include "base/try.h"
#include "base/value_pointer.h"
#include "compaction/value_references.h"

namespace ashlar {
namespace {

constexpr uint32_t kProbeSamples = 12;
// A probe that finds this share of garbage needs no further samples.
constexpr double kClearShare = 0.6;
constexpr double kClearShareIfThorough = 0.3;
constexpr uint32_t kMinimumSamples = 48;
constexpr uint32_t kMaximumSamples = 256;
constexpr uint64_t kBytesPerSample = 16 << 10;
constexpr std::size_t kSurveyBufferBytes = 64 << 10;
// About what an entry takes besides its key and value.
constexpr uint64_t kEntryOverheadBytes = 16;

uint64_t inline_bytes(const EntryView& entry) {
  return kEntryOverheadBytes + entry.key.size() + entry.value.size();
}

uint64_t pointed_bytes(const EntryView& entry) {
  ValuePointer pointer;
  return entry.value_is_pointer && ValuePointer::decode(entry.value, &pointer) ? pointer.length : 0;
}

uint64_t pointed_bytes(const TableSummary& table) {
  uint64_t bytes = 0;
  for (const ValueReference& reference : table.value_references) bytes += reference.bytes;
  return bytes;
}

// Picks from a stream of entries with a probability in proportion to their size.
class ByteSampler {
 public:
  explicit ByteSampler(uint64_t bytes_per_sample = kBytesPerSample) : step_(bytes_per_sample) {}

  // The number of bytes that the entry stands for; 0 if it is not picked.
  uint64_t weigh(uint64_t bytes) {
    passed_ += bytes;
    if (passed_ < step_) return 0;
    const uint64_t weight = passed_ / step_ * step_;
    passed_ -= weight;
    return weight;
  }

 private:
  const uint64_t step_;
  uint64_t passed_ = 0;
};

struct SampledBytes {
  void add(uint64_t bytes, double weight, bool is_garbage) {
    all += static_cast<double>(bytes) * weight;
    if (is_garbage) garbage += static_cast<double>(bytes) * weight;
  }
  double garbage_share() const { return all > 0 ? garbage / all : 0; }

  double all = 0;
  double garbage = 0;
};

struct TableSample {
  SampledBytes entries;
  SampledBytes values;
};

Result<TableSample> sample_pages(const Liveness& liveness, const Table& table, uint32_t count) {
  TableSample sample;
  ASHLAR_TRY(table.sample({}, {}, count, [&](const EntryView& entry, double weight) -> Status {
    ASHLAR_TRY_ASSIGN(const bool is_garbage, liveness.is_garbage(entry, table));
    // An expired entry that has to stay becomes a tombstone.
    const bool loses_value = is_garbage || !entry.is_live(liveness.now_ms());
    sample.entries.add(inline_bytes(entry) - entry.value.size(), weight, is_garbage);
    sample.entries.add(entry.value.size(), weight, loses_value);
    sample.values.add(pointed_bytes(entry), weight, loses_value);
    return {};
  }));
  return sample;
}

Result<SampledBytes> sample_pointers(const Liveness& liveness, const Table& table) {
  SampledBytes values;
  ByteSampler sampler;
  const auto entries = table.new_scanner(kSurveyBufferBytes);
  for (entries->seek_first(); entries->valid(); entries->next()) {
    const EntryView& entry = entries->entry();
    const uint64_t bytes = sampler.weigh(pointed_bytes(entry));
    if (bytes == 0) continue;
    ASHLAR_TRY_ASSIGN(const bool is_hidden, liveness.is_hidden(entry, &table));
    values.add(bytes, 1, is_hidden || !entry.is_live(liveness.now_ms()));
  }
  ASHLAR_TRY(entries->status());
  return values;
}

// By their share of live bytes.
std::multimap<double, const ValueFileSummary*> sort_value_files(const Version& version) {
  std::multimap<double, const ValueFileSummary*> sorted;
  for (const auto& [number, live] : referenced_bytes(version)) {
    const auto found = version.value_files.find(number);
    if (found == version.value_files.end() || found->second->is_damaged()) continue;
    const ValueFileSummary& file = found->second->summary;
    if (live >= file.value_bytes) continue;
    sorted.emplace(static_cast<double>(live) / static_cast<double>(file.value_bytes), &file);
  }
  return sorted;
}

}  // namespace

Result<TableGarbage> survey_table(const Liveness& liveness, const StoredTable& table,
                                  bool is_thorough) {
  if (table.summary.entry_count == 0) return TableGarbage();
  const uint64_t in_values = pointed_bytes(table.summary);
  ASHLAR_TRY_ASSIGN(TableSample sample, sample_pages(liveness, *table.reader, kProbeSamples));
  const double probed = sample.entries.garbage_share();
  if (is_thorough ? probed < kClearShareIfThorough : probed > 0 && probed < kClearShare) {
    const auto count = static_cast<uint32_t>(
        std::clamp<uint64_t>((table.summary.file_bytes + in_values) / kBytesPerSample,
                             kMinimumSamples, kMaximumSamples));
    ASHLAR_TRY_ASSIGN(sample, sample_pages(liveness, *table.reader, count));
  }
  const auto file_bytes = static_cast<double>(table.summary.file_bytes);
  const auto value_bytes = static_cast<double>(in_values);
  const bool is_skewed = sample.values.all < value_bytes / 2 || sample.values.all > 2 * value_bytes;
  if (is_skewed && value_bytes > file_bytes) {
    ASHLAR_TRY_ASSIGN(sample.values, sample_pointers(liveness, *table.reader));
  }
  const double in_table = sample.entries.garbage_share() * file_bytes;
  return TableGarbage{.bytes = in_table + sample.values.garbage_share() * value_bytes,
                      .kept_bytes = file_bytes - in_table};
}

MemtableGarbage survey_memtables(const Liveness& liveness) {
  MemtableGarbage garbage;
  ByteSampler sampler;
  EntryView entry;
  for (const auto& memtable : liveness.memtables()) {
    const std::size_t end = memtable->complete_end();
    for (auto at = memtable->first_record(end); at != 0; at = memtable->record_behind(at, end)) {
      memtable->read_entry_at(at, &entry);
      const uint64_t bytes = sampler.weigh(inline_bytes(entry) + pointed_bytes(entry));
      if (bytes == 0) continue;
      const uint64_t deadline_ms = deadline_of(entry.expires_at_ms);
      if (entry.sequence <= liveness.horizon() && liveness.is_deleted_in_memtables(entry.key)) {
        garbage.bytes += bytes;
      } else if (deadline_ms > liveness.now_ms()) {
        garbage.expiring_bytes += bytes;
        garbage.next_expiry_ms = std::min(garbage.next_expiry_ms, deadline_ms);
      }
    }
  }
  return garbage;
}

LiveMemtableBytes survey_live_bytes(const Liveness& liveness, uint64_t enough_bytes) {
  LiveMemtableBytes live;
  ByteSampler sampler(enough_bytes / kMaximumSamples + 1);
  EntryView entry;
  for (const auto& memtable : liveness.memtables()) {
    const std::size_t end = memtable->complete_end();
    for (auto at = memtable->first_record(end); at != 0; at = memtable->record_behind(at, end)) {
      memtable->read_entry_at(at, &entry);
      const uint64_t bytes = sampler.weigh(inline_bytes(entry));
      if (bytes == 0 || !entry.is_live(liveness.now_ms())) continue;
      if (liveness.is_hidden(entry, nullptr).value_or(false)) continue;
      const uint64_t deadline_ms = deadline_of(entry.expires_at_ms);
      (deadline_ms == 0 ? live.lasting_bytes : live.expiring_bytes) += bytes;
      if (deadline_ms != 0) live.next_expiry_ms = std::min(live.next_expiry_ms, deadline_ms);
      if (live.lasting_bytes > enough_bytes) return live;
    }
  }
  return live;
}

SparseValueFiles find_sparse_value_files(const Version& version, double share,
                                         uint64_t most_live_bytes) {
  SparseValueFiles sparse;
  double live_bytes = 0;
  for (const auto& [live_share, file] : sort_value_files(version)) {
    const auto bytes = static_cast<double>(file->file_bytes);
    live_bytes += live_share * bytes;
    const bool fits = sparse.files.empty() || live_bytes <= static_cast<double>(most_live_bytes);
    if (!fits || 1 - live_share < share) break;
    sparse.files.insert(file->file_number);
    sparse.garbage_bytes += (1 - live_share) * bytes;
  }
  const auto is_chosen = [&](const ValueReference& reference) {
    return sparse.files.contains(reference.file_number);
  };
  double table_bytes = 0;
  for (const auto& table : version.all_tables()) {
    if (std::ranges::none_of(table->summary.value_references, is_chosen)) continue;
    sparse.tables.insert(table->summary.file_number);
    sparse.garbage_bytes -= kFileOverheadBytes;  // each gets a value file of its own
    table_bytes += static_cast<double>(table->summary.file_bytes);
  }
  return sparse.garbage_bytes >= share * table_bytes ? sparse : SparseValueFiles();
}

}  // namespace ashlar
