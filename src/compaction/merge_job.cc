#include "compaction/merge_job.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/limits.h"
#include "base/try.h"
#include "compaction/merging_iterator.h"
#include "compaction/metadata_limits.h"
#include "compaction/output_writer.h"
#include "compaction/retention.h"
#include "compaction/run_scanner.h"
#include "compaction/value_mover.h"
#include "compaction/value_references.h"

namespace ashlar {
namespace {

// A key range of the tree to be rewritten.
struct Range {
  uint64_t partition = 0;  // 0: there is none yet
  std::string lower;
  std::string upper;  // empty: no end
  bool settle = true;
  bool follows_previous = false;           // begins where the range before it ends
  std::vector<const StoredTable*> tables;  // the partition's own that are merged
};

std::vector<Range> ranges_of(const MergePlan& plan) {
  if (plan.base->partitions.empty()) {
    Range all;
    all.upper = plan.end;
    return {std::move(all)};
  }
  std::vector<Range> ranges;
  std::size_t previous = SIZE_MAX;
  for (const MergePlan::Target& target : plan.targets) {
    const Partition& partition = *plan.base->partitions[target.partition];
    Range range;
    range.partition = partition.number;
    range.lower = partition.lower;
    range.upper = plan.base->upper_bound(target.partition);
    range.settle = target.settle;
    range.follows_previous = previous != SIZE_MAX && previous + 1 == target.partition;
    if (target.settle || target.join_fragments) {
      for (std::size_t i = 0; i < std::min(target.newest_fragments, partition.fragments.size());
           ++i)
        range.tables.push_back(partition.fragments[i].get());
    }
    if (target.settle && partition.bottom) range.tables.push_back(partition.bottom.get());
    previous = target.partition;
    ranges.push_back(std::move(range));
  }
  if (!plan.end.empty() && !ranges.empty() && before_end(plan.end, ranges.back().upper)) {
    ranges.back().upper = plan.end;
  }
  return ranges;
}

bool begins_partition(const Version& version, std::string_view key) {
  return !version.partitions.empty() && version.partitions[version.partition_of(key)]->lower == key;
}

RangeTombstones tombstones_of(const MergePlan& plan, const std::vector<Range>& ranges) {
  std::vector<RangeTombstoneView> all;
  const auto take = [&](const StoredTable& table) {
    table.reader->range_tombstones().append_views(&all);
  };
  for (const auto& run : plan.runs) {
    for (const auto& table : run->tables) take(*table);
  }
  for (const Range& range : ranges) {
    for (const StoredTable* table : range.tables) take(*table);
  }
  return RangeTombstones::fragments_of(std::move(all));
}

// One pass over the ranges in key order.
class Merge {
 public:
  Merge(const JobContext& context, const MergePlan& plan, JobReport* report)
      : context_(context),
        plan_(plan),
        report_(*report),
        ranges_(ranges_of(plan)),
        tombstones_(tombstones_of(plan, ranges_)),
        tombstone_memory_(MemoryUse::kMetadata, &context.budget),
        retention_(context.snapshots(), context.now_ms(), tombstones_, context.note_expired),
        writer_(context, PageSize::kHuge, context.compression) {
    tombstone_memory_.set(tombstones_.memory_bytes());
  }

  Status run() {
    const Status status = merge();
    if (status.is(StatusCode::kCorruption) && !report_.met_damage) find_damage();
    return status;
  }

 private:
  struct Placement {
    Tier tier = Tier::kBottom;
    uint64_t partition = 0;
  };

  Status merge() {
    consume_runs();
    for (const Range& range : ranges_) {
      ASHLAR_TRY(merge_range(range));
      give_up_if_empty(range);
    }
    if (writer_.table_open()) ASHLAR_TRY(end_output(upper_));
    for (const RunScanner& scanner : scanners_) {
      ASHLAR_TRY(scanner.status());
      if (!scanner.valid()) continue;
      // [VER-3] The ranges cover everything that runs are known to hold.
      return Status::corruption(scanner.table().path() + ": has a key where none should be");
    }
    return install();
  }

  void consume(const StoredTable& table) {
    edit_.removed_tables.push_back(table.summary.file_number);
    report_.bytes_read += table.summary.file_bytes;
  }

  void consume_runs() {
    for (const auto& run : plan_.runs) {
      std::vector<const StoredTable*> tables;
      for (const auto& table : run->tables) {
        tables.push_back(table.get());
        consume(*table);
      }
      scanners_.emplace_back(std::move(tables), context_.buffer_bytes);
    }
  }

  // A small bottom goes on across the border to the next partition, and the two become one.
  bool extends_output(const Range& range) const {
    return writer_.table_open() && range.settle && range.follows_previous &&
           writer_.table_bytes() < context_.table_bytes / 2;
  }

  std::unique_ptr<MergingIterator> entries_of(const Range& range) {
    EntryIterators children;
    for (RunScanner& scanner : scanners_) {
      children.push_back(std::make_unique<ScanBelow>(&scanner, range.upper));
    }
    scanned_.clear();
    for (const StoredTable* table : range.tables) {
      children.push_back(table->reader->new_scanner(context_.buffer_bytes));
      scanned_.emplace_back(table, children.back().get());
    }
    auto merged = std::make_unique<MergingIterator>(std::move(children));
    merged->seek_first();
    return merged;
  }

  Status merge_range(const Range& range) {
    for (const StoredTable* table : range.tables) consume(*table);
    if (extends_output(range)) {
      edit_.removed_partitions.push_back(range.partition);
      partition_taken_ = true;
    } else {
      if (writer_.table_open()) ASHLAR_TRY(end_output(upper_));
      partition_taken_ = false;
    }
    upper_ = range.upper;
    ASHLAR_TRY(merge_entries(range));

    // Range tombstones that have to stay need a table even where no entry does.
    if (!writer_.table_open() &&
        !retention_.tombstones_within(range.lower, range.upper, range.settle).empty()) {
      ASHLAR_TRY(begin_output(range, range.lower));
    }
    if (!range.settle && writer_.table_open()) return end_output(range.upper);
    return {};
  }

  Status merge_entries(const Range& range) {
    const bool moves_values = range.settle && !plan_.relocated_value_files.empty();
    ValueMover mover(context_, plan_, &report_,
                     [&](const EntryView& entry) { return write(range, entry); });
    const auto merged = entries_of(range);
    for (; merged->valid(); merged->next()) {
      if (++report_.entries_read % kEntriesBetweenStopChecks == 0 && context_.stopping.load()) {
        return merge_stopped();
      }
      EntryView entry = merged->entry();
      if (!retention_.keep(&entry, range.settle)) continue;
      ASHLAR_TRY(moves_values ? mover.add(entry) : write(range, entry));
    }
    return merged->status().ok() ? mover.drain() : note_damage(merged->status());
  }

  // What kept one of the inputs from being read.
  Status note_damage(const Status& status) {
    for (const auto& [table, entries] : scanned_) report_.note_damage_of(*table, entries->status());
    for (const RunScanner& scanner : scanners_) {
      if (!scanner.status().ok()) report_.note_damage_of(scanner.table(), scanner.status());
    }
    return status;
  }

  // Pages that are sound one by one may be out of order, or not what is known of their table.
  void find_damage() {
    const auto look = [&](const StoredTable& table) {
      if (!context_.stopping.load()) report_.note_damage_of(table, table.reader->verify({}));
    };
    for (const auto& run : plan_.runs) {
      for (const auto& table : run->tables) look(*table);
    }
    for (const Range& range : ranges_) {
      for (const StoredTable* table : range.tables) look(*table);
    }
  }

  // A partition in which nothing is left goes to the one before it.
  void give_up_if_empty(const Range& range) {
    const bool empty = range.settle && range.partition != 0 && !partition_taken_;
    if (empty && !range.lower.empty()) edit_.removed_partitions.push_back(range.partition);
  }

  Status write(const Range& range, const EntryView& entry) {
    if (writer_.wants_cut() && entry.key != writer_.last_key()) ASHLAR_TRY(end_output(entry.key));
    if (!writer_.table_open()) ASHLAR_TRY(begin_output(range, entry.key));
    ++report_.entries_written;
    return writer_.add(entry);
  }

  // The first bottom of a range takes over its partition; each further one starts a new partition.
  Status begin_output(const Range& range, std::string_view first_key) {
    Placement placement{range.settle ? Tier::kBottom : Tier::kFragment, range.partition};
    output_lower_ = range.lower;
    if (range.settle && (partition_taken_ || range.partition == 0)) {
      placement.partition = context_.versions.new_file_number();
      if (partition_taken_) output_lower_ = first_key;
      edit_.added_partitions.push_back({placement.partition, output_lower_});
    } else if (partition_taken_) {
      output_lower_ = first_key;
    }
    partition_taken_ = true;
    placements_.push_back(placement);
    return writer_.begin_table(placements_.size() - 1,
                               range.settle ? context_.compression : Compression::kNone);
  }

  Status end_output(std::string_view upper) {
    const bool bottom = placements_.back().tier == Tier::kBottom;
    for (const auto& tombstone : retention_.tombstones_within(output_lower_, upper, bottom)) {
      ASHLAR_TRY(writer_.add_range_tombstone(tombstone));
    }
    return writer_.end_table();
  }

  Status install() {
    ASHLAR_TRY(writer_.finish());
    report_.bytes_written += writer_.bytes_written();
    for (const OutputWriter::Output& output : writer_.outputs()) {
      const Placement& placement = placements_[output.tag];
      edit_.added_tables.push_back({placement.tier, placement.partition, output.summary});
    }
    // What is left for later begins a partition, so that this one may settle.
    const bool has_partition = !plan_.base->partitions.empty() || partition_taken_;
    if (!plan_.end.empty() && has_partition && !begins_partition(*plan_.base, plan_.end)) {
      edit_.added_partitions.push_back({context_.versions.new_file_number(), plan_.end});
    }
    edit_.added_value_files = writer_.value_files();
    remove_unreferenced_value_files(context_, &edit_);
    return writer_.publish(std::move(edit_));
  }

  const JobContext& context_;
  const MergePlan& plan_;
  JobReport& report_;
  const std::vector<Range> ranges_;
  const RangeTombstones tombstones_;
  MemoryReservation tombstone_memory_;
  Retention retention_;
  OutputWriter writer_;
  std::deque<RunScanner> scanners_;
  // The current range's own tables, and their entries.
  std::vector<std::pair<const StoredTable*, const EntryIterator*>> scanned_;

  VersionEdit edit_;
  std::vector<Placement> placements_;  // by the writer's tag; the last one is the open table's
  std::string output_lower_;           // the open table covers keys from here on
  std::string upper_;                  // where the current range ends
  bool partition_taken_ = false;       // the current range's partition has its first output
};

}  // namespace

uint64_t input_bytes_of(const MergePlan& plan) {
  uint64_t bytes = 0;
  for (const auto& run : plan.runs) {
    for (const auto& table : run->tables) bytes += table->summary.file_bytes;
  }
  for (const Range& range : ranges_of(plan)) {
    for (const StoredTable* table : range.tables) bytes += table->summary.file_bytes;
  }
  return bytes;
}

Status run_merge(const JobContext& context, const MergePlan& plan, JobReport* report) {
  JobContext sized = context;
  sized.table_bytes = compaction_table_bytes(context, *plan.base);
  return Merge(sized, plan, report).run();
}

}  // namespace ashlar
