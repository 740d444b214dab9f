#include "compaction/purge_job.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "compaction/merge_job.h"
#include "compaction/output_writer.h"
#include "compaction/value_mover.h"
#include "compaction/value_references.h"

namespace ashlar {
namespace {

struct PlacedTable {
  const StoredTable* table = nullptr;  // null if it cannot be purged
  Tier tier = Tier::kRun;
  uint64_t owner = 0;
};

PlacedTable find_purgeable(const Liveness& liveness, uint64_t number) {
  const auto is_sought = [number](const std::shared_ptr<StoredTable>& table) {
    return table != nullptr && table->summary.file_number == number && !table->is_damaged();
  };
  for (const auto& run : liveness.version()->runs) {
    const auto found = std::ranges::find_if(run->tables, is_sought);
    if (found != run->tables.end()) return {found->get(), Tier::kRun, run->number};
  }
  for (const auto& partition : liveness.version()->partitions) {
    if (is_sought(partition->bottom)) {
      return {partition->bottom.get(), Tier::kBottom, partition->number};
    }
    for (const auto& fragment : partition->fragments) {
      if (is_sought(fragment)) return {fragment.get(), Tier::kFragment, partition->number};
      if (fragment->summary.largest_sequence > liveness.horizon()) break;  // [PURGE-3]
    }
  }
  return {};
}

std::vector<uint64_t> range_deleted_tables(const Liveness& liveness) {
  std::vector<uint64_t> numbers;
  for (const auto& table : liveness.version()->all_tables()) {
    if (liveness.hides_all_of(table->summary)) numbers.push_back(table->summary.file_number);
  }
  return numbers;
}

Status copy_needed_entries(const JobContext& context, const Liveness& liveness,
                           const StoredTable& table, ValueMover* mover, JobReport* report) {
  const auto entries = table.reader->new_scanner(context.buffer_bytes);
  for (entries->seek_first(); entries->valid(); entries->next()) {
    if (++report->entries_read % kEntriesBetweenStopChecks == 0 && context.stopping.load()) {
      return merge_stopped();
    }
    EntryView entry = entries->entry();
    ASHLAR_TRY_ASSIGN(const bool is_garbage, liveness.is_garbage(entry, *table.reader));
    const bool is_live = entry.is_live(liveness.now_ms());
    if (!is_live) context.note_expired(entry.expires_at_ms);
    if (is_garbage) continue;
    if (!is_live) {
      entry = {
          .key = entry.key, .sequence = entry.sequence, .kind = EntryKind::kDelete, .value = {}};
    }
    ASHLAR_TRY(mover->add(entry));
  }
  report->bytes_read += table.summary.file_bytes;
  report->note_damage_of(table, entries->status());
  ASHLAR_TRY(entries->status());
  return mover->drain();
}

Status rewrite_table(const JobContext& context, const Liveness& liveness, const PlacedTable& input,
                     const PurgeRequest& request, OutputWriter* writer, JobReport* report) {
  // An SSTable of nothing but garbage must need no space at all.
  const auto open_output = [&] {
    const bool is_bottom = input.tier == Tier::kBottom;
    if (writer->table_open()) return Status();
    return writer->begin_table(0, is_bottom ? context.compression : Compression::kNone);
  };
  MergePlan plan;
  plan.base = liveness.version();
  plan.relocated_value_files = request.relocated_value_files;
  ValueMover mover(context, plan, report, [&](const EntryView& entry) -> Status {
    ASHLAR_TRY(open_output());
    ++report->entries_written;
    return writer->add(entry);
  });
  ASHLAR_TRY(copy_needed_entries(context, liveness, *input.table, &mover, report));
  for (const RangeTombstoneView& tombstone : input.table->reader->range_tombstones().views()) {
    ASHLAR_TRY(open_output());
    ASHLAR_TRY(writer->add_range_tombstone(tombstone));
  }
  return writer->finish();
}

// For an edit that adds no SSTable. The keys of such a partition go to the one before it.
void remove_emptied_partitions(const Version& version, VersionEdit* edit) {
  const std::set<uint64_t> removed(edit->removed_tables.begin(), edit->removed_tables.end());
  const auto is_gone = [&](const std::shared_ptr<StoredTable>& table) {
    return table == nullptr || removed.contains(table->summary.file_number);
  };
  for (const auto& partition : version.partitions) {
    if (partition->lower.empty()) continue;  // [VER-3]
    if (is_gone(partition->bottom) && std::ranges::all_of(partition->fragments, is_gone)) {
      edit->removed_partitions.push_back(partition->number);
    }
  }
}

}  // namespace

bool can_purge(const Liveness& liveness, const PurgeRequest& request) {
  if (request.table == 0) return !range_deleted_tables(liveness).empty();
  return find_purgeable(liveness, request.table).table != nullptr;
}

Status run_purge(const JobContext& context, const Liveness& liveness, uint64_t log_synced,
                 const PurgeRequest& request, JobReport* report) {
  // Whatever the memory budget was before, a moved value must not end up in the SSTable.
  JobContext job = context;
  job.large_value_bytes = request.relocated_value_files.empty() ? SIZE_MAX : kLeastLargeValueBytes;
  OutputWriter writer(job, PageSize::kHuge, job.compression);
  VersionEdit edit;
  edit.log_synced = log_synced;  // [PURGE-2]
  if (request.table == 0) {
    edit.removed_tables = range_deleted_tables(liveness);
  } else if (const PlacedTable input = find_purgeable(liveness, request.table); input.table) {
    job.table_bytes = std::max(input.table->reader->data_bytes(), job.least_table_bytes);
    ASHLAR_TRY(rewrite_table(job, liveness, input, request, &writer, report));
    edit.removed_tables.push_back(request.table);
    for (const OutputWriter::Output& output : writer.outputs()) {
      edit.added_tables.push_back({input.tier, input.owner, output.summary});
    }
  }
  report->bytes_written += writer.bytes_written();
  if (edit.added_tables.empty()) remove_emptied_partitions(*liveness.version(), &edit);
  edit.added_value_files = writer.value_files();
  remove_unreferenced_value_files(job, &edit);
  return writer.publish(std::move(edit));
}

}  // namespace ashlar
