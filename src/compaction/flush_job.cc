#include "compaction/flush_job.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "base/limits.h"
#include "base/try.h"
#include "compaction/metadata_limits.h"
#include "compaction/output_writer.h"
#include "compaction/retention.h"
#include "compaction/run_borders.h"
#include "compaction/settlement.h"
#include "compaction/value_references.h"
#include "compaction/values_in_log.h"

namespace ashlar {
namespace {

constexpr std::size_t kRangeTombstoneTag = SIZE_MAX;
// Of the memtable, for a table of its run. Each takes time to end, and a place in every lookup.
// Entries take a fifth less than in a memtable: this makes four tables.
constexpr std::size_t kTableShare = 5;

// Of the memtable, for the keys behind all others to settle by themselves.
constexpr std::size_t kSettledShare = 8;

std::optional<Settlement> find_settlement(const JobContext& context, const FlushRequest& request,
                                          const Version& version, EntryIterator* entries) {
  // Each flush would add a partition, and writers do not wait until those are joined.
  if (bounds_exceed_share(version, context.budget.total())) return std::nullopt;
  const Memtable& memtable = *request.memtable;
  if (request.may_settle) {
    if (auto all = settle_between(version, memtable, entries)) return all;
  }
  return settle_behind(version, memtable, entries,
                       std::max(memtable.used_bytes(), context.least_table_bytes) / kSettledShare);
}

bool settles(const std::optional<Settlement>& settlement, std::string_view key) {
  return settlement && key >= settlement->from;
}

// `borders`: null if tables may be as long as any.
Status write_entries(const JobContext& context, EntryIterator* entries, const Liveness* liveness,
                     const std::optional<Settlement>& settlement, RunBorders* borders,
                     Retention* retention, const ValuesInLog& values, OutputWriter* writer,
                     std::vector<std::string>* first_keys, JobReport* report) {
  bool settle = false;
  for (entries->seek_first(); entries->valid(); entries->next()) {
    if (++report->entries_read % kEntriesBetweenStopChecks == 0 && context.stopping.load()) {
      return Status::aborted("flush stopped: the database is closing");
    }
    EntryView entry = entries->entry();
    if (!settle && settles(settlement, entry.key)) {
      settle = true;
      ASHLAR_TRY(writer->end_table());
      if (!settlement->from.empty()) borders = nullptr;  // they were for the run
    }
    if (liveness != nullptr && liveness->is_hidden(entry, nullptr).value_or(false)) continue;
    if (!retention->keep(&entry, settle)) continue;
    const bool at_border =
        borders != nullptr && borders->cuts_before(entry.key, writer->table_bytes());
    // [VER-2] All versions of a key go to one table.
    if (!writer->table_open() ||
        ((at_border || writer->wants_cut()) && entry.key != writer->last_key())) {
      ASHLAR_TRY(writer->end_table());
      ASHLAR_TRY(writer->begin_table(first_keys->size(),
                                     settle ? context.compression : Compression::kNone));
      first_keys->emplace_back(entry.key);
    }
    const std::optional<ValuePointer> pointer = values.find(entry);
    ASHLAR_TRY(pointer ? writer->add_pointed(entry, *pointer) : writer->add(entry));
    ++report->entries_written;
  }
  return entries->status();
}

// Range tombstones get a run of their own, so that the tables of the entries' run stay disjoint
// [VER-2].
Status write_range_tombstones(const Retention& retention, OutputWriter* writer) {
  ASHLAR_TRY(writer->end_table());
  ASHLAR_TRY(writer->begin_table(kRangeTombstoneTag, Compression::kNone));
  for (const RangeTombstoneView& tombstone : retention.tombstones_within({}, {}, false)) {
    ASHLAR_TRY(writer->add_range_tombstone(tombstone));
  }
  return {};
}

using Outputs = std::span<const OutputWriter::Output>;

void place_in_run(const JobContext& context, Outputs outputs, VersionEdit* edit) {
  if (outputs.empty()) return;
  const uint64_t run = context.versions.new_file_number();
  for (const OutputWriter::Output& output : outputs) {
    edit->added_tables.push_back({Tier::kRun, run, output.summary});
  }
}

void place_settled(const JobContext& context, Outputs outputs, const Settlement& settlement,
                   const Version& version, const std::vector<std::string>& first_keys,
                   VersionEdit* edit) {
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    uint64_t partition = 0;
    if (i == 0 && settlement.into_partition) {
      partition = *settlement.into_partition;
    } else {
      partition = context.versions.new_file_number();
      // [VER-3]
      const bool first_of_all = version.partitions.empty() && i == 0;
      edit->added_partitions.push_back({partition, first_of_all ? "" : first_keys[outputs[i].tag]});
    }
    edit->added_tables.push_back({Tier::kBottom, partition, outputs[i].summary});
  }
  if (settlement.moved) {
    const uint64_t behind = context.versions.new_file_number();
    edit->added_partitions.push_back({behind, settlement.moved->summary.smallest_key});
    edit->removed_tables.push_back(settlement.moved->summary.file_number);
    edit->added_tables.push_back({Tier::kBottom, behind, settlement.moved->summary});
  }
}

// They were written in this order: a run of entries, what settles, range tombstones.
void place_outputs(const JobContext& context, Outputs outputs,
                   const std::optional<Settlement>& settlement, const Version& version,
                   const std::vector<std::string>& first_keys, VersionEdit* edit) {
  const auto tombstones = std::find_if(outputs.begin(), outputs.end(), [](const auto& output) {
    return output.tag == kRangeTombstoneTag;
  });
  const auto settled = std::find_if(outputs.begin(), tombstones, [&](const auto& output) {
    return settles(settlement, first_keys[output.tag]);
  });
  place_in_run(context, {outputs.begin(), settled}, edit);
  if (settlement) {
    place_settled(context, {settled, tombstones}, *settlement, version, first_keys, edit);
  }
  place_in_run(context, {tombstones, outputs.end()}, edit);
}

}  // namespace

Status flush_memtable(const JobContext& context, const FlushRequest& request, JobReport* report) {
  ASHLAR_TRY(request.memtable->verify_checksums());
  const auto version = context.versions.current();
  const std::vector<SequenceNumber> snapshots = context.snapshots();
  const auto entries = request.memtable->new_flush_iterator(snapshots.empty() ? kMaximumSequence
                                                                              : snapshots.front());
  const std::optional<Settlement> settlement =
      find_settlement(context, request, *version, entries.get());
  const bool all_settle = settlement && settlement->from.empty();
  const RangeTombstones tombstones = request.memtable->range_tombstones().merged();
  MemoryReservation tombstone_memory(MemoryUse::kMetadata, &context.budget);
  tombstone_memory.set(tombstones.memory_bytes());
  Retention retention(snapshots, context.now_ms(), tombstones, context.note_expired);
  const bool scattered_values = !all_settle && !request.memtable->ascends();
  // Who loads keys in their order mostly reads none of them before an idle database has seen to it.
  const PageSize pages =
      request.memtable->ascends() ? for_use_in_order(request.image_pages) : request.image_pages;
  // Whoever writes waits for flushes: an idle database compresses what they leave.
  OutputWriter writer(context, pages, Compression::kNone, scattered_values);
  writer.offer_values_to(context.value_cache);
  ValuesInLog values(context, request.log, *request.memtable, request.log_start, &writer);
  std::optional<RunBorders> borders;
  // Of keys in no order, the first tables of all are where the borders of later runs will lie.
  const bool wants_borders =
      !all_settle || (version->partitions.empty() && !request.memtable->ascends());
  // With long keys, the bounds of further tables cost more than compacting in parts saves.
  if (wants_borders && compaction_table_bytes(context, *version) == context.table_bytes) {
    borders.emplace(
        version, std::max(request.memtable->used_bytes() / kTableShare, context.least_table_bytes));
  }
  std::vector<std::string> first_keys;
  ASHLAR_TRY(write_entries(context, entries.get(), request.liveness, settlement,
                           borders ? &*borders : nullptr, &retention, values, &writer, &first_keys,
                           report));
  if (!tombstones.empty()) {
    ASHLAR_TRY(write_range_tombstones(retention, &writer));
  }
  ASHLAR_TRY(writer.finish());
  report->bytes_written += writer.bytes_written();
  report->shared_segments += values.segment_count();
  report->settled = settlement.has_value();

  VersionEdit edit;
  edit.log_start = request.log_start;
  edit.log_synced = request.log_synced;
  edit.last_sequence = request.last_sequence;
  place_outputs(context, writer.outputs(), settlement, *version, first_keys, &edit);
  // All of a segment's values may have expired, or lie below a range tombstone.
  writer.drop_unused_value_files();
  edit.added_value_files = writer.value_files();
  return writer.publish(std::move(edit));
}

}  // namespace ashlar
