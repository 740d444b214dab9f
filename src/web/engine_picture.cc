#include "web/engine_picture.h"

#include <algorithm>
#include <span>
#include <vector>

#include "version/file_names.h"
#include "web/engine_json.h"

namespace ashlar::web::picture {
namespace {

constexpr std::size_t kMostFiles = 16;  // WAL segments, and value files
constexpr std::size_t kMostRuns = 32;
constexpr std::size_t kMostTablesOfRun = 16;
constexpr std::size_t kMostFragments = 8;
constexpr std::size_t kMostStateBytes = 1024;
constexpr uint64_t kNsPerMs = 1'000'000;

using Tables = std::vector<std::shared_ptr<StoredTable>>;
using TableSpan = std::span<const std::shared_ptr<StoredTable>>;
using PartitionSpan = std::span<const std::shared_ptr<const Partition>>;

// Cuts the items into at most `most` groups of neighbours, of nearly equal size.
template <typename Item>
std::vector<std::span<const Item>> groups_of(const std::vector<Item>& items, std::size_t most) {
  const std::size_t count = std::min(items.size(), most);
  std::vector<std::span<const Item>> groups;
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t begin = i * items.size() / count;
    groups.push_back(std::span(items).subspan(begin, (i + 1) * items.size() / count - begin));
  }
  return groups;
}

template <typename Item>
std::span<const Item> first_of(const std::vector<Item>& items, std::size_t most) {
  return std::span(items).first(std::min(items.size(), most));
}

std::string key_text(std::string_view stored) {
  return display_text(is_system_key(stored) ? stored : user_key(stored));
}

std::string tier_json(const TierStatistics& tier) {
  JsonObject json;
  json.add("name", std::string_view(tier.name));
  json.add("tables", tier.tables);
  json.add("entries", tier.entries);
  json.add("tombstones", tier.tombstones);
  json.add("bytes", tier.bytes);
  return json.finish();
}

class Picture {
 public:
  Picture(const Engine& engine, std::size_t most_partitions)
      : most_partitions_(most_partitions),
        log_(*engine.log_writer()),
        view_(engine.current_view()),
        version_(*view_->version),
        statistics_(engine.statistics()),
        jobs_(engine.job_log().contents()),
        now_ns_(engine.env().monotonic_ns()) {
    std::ranges::sort(jobs_.input_tables);
  }

  std::string to_json() const {
    JsonObject json;
    json.add("sequence", statistics_.sequence);
    json.add("state", display_text(statistics_.state, kMostStateBytes));
    json.raw("memory", memory());
    json.raw("totals", totals());
    json.raw("wal", wal());
    json.raw("memtables", memtables());
    json.raw("tiers", json_array(statistics_.tiers, tier_json));
    json.add("run_count", version_.runs.size());
    json.raw("runs", json_array(first_of(version_.runs, kMostRuns),
                                [this](const auto& each) { return run(*each); }));
    json.add("partition_count", version_.partitions.size());
    json.raw("partitions", json_array(groups_of(version_.partitions, most_partitions_),
                                      [this](PartitionSpan group) { return partitions(group); }));
    json.raw("value_files", value_files());
    json.raw("running", json_array(jobs_.running, [this](auto& each) { return job(each, false); }));
    json.raw("recent", json_array(jobs_.finished, [this](auto& each) { return job(each, true); }));
    return json.finish();
  }

 private:
  std::string memory() const {
    JsonObject json;
    json.add("budget", statistics_.memory_budget);
    json.add("used", statistics_.memory_used);
    return json.finish();
  }

  std::string totals() const {
    JsonObject json;
    json.add("commits", statistics_.commits);
    json.add("user_bytes", statistics_.user_bytes_written);
    json.add("wal_bytes", statistics_.log_bytes_written);
    json.add("wal_syncs", statistics_.log_syncs);
    json.add("flushes", statistics_.flushes);
    json.add("flush_bytes", statistics_.flush_bytes_written);
    json.add("compactions", statistics_.compactions);
    json.add("compaction_bytes", statistics_.compaction_bytes_written);
    json.add("stall_ms", statistics_.write_slowdown_us / 1000);
    json.add("write_amplification", statistics_.write_amplification);
    return json.finish();
  }

  uint64_t wal_needed_from() const {
    return (view_->immutables.empty() ? view_->active : view_->immutables.back())->log_position();
  }

  std::string wal() const {
    // In this order, so that durable <= end, and a segment has the end.
    const uint64_t durable = log_.durable();
    const uint64_t end = log_.end();
    const std::vector<SegmentInfo> segments = log_.segments();
    JsonObject json;
    json.add("end", end);
    json.add("durable", durable);
    json.add("needed_from", wal_needed_from());
    json.add("segment_count", segments.size());
    json.add("bytes", statistics_.log_bytes);
    json.raw("segments", json_array(std::span(segments).last(std::min(segments.size(), kMostFiles)),
                                    [&](const SegmentInfo& each) { return segment(each, end); }));
    return json.finish();
  }

  std::string segment(const SegmentInfo& info, uint64_t wal_end) const {
    const std::string_view state = info.start > wal_end             ? "ready"
                                   : info.end() > wal_end           ? "active"
                                   : info.end() > wal_needed_from() ? "full"
                                                                    : "flushed";
    JsonObject json;
    json.add("file", segment_name(info.number));
    json.add("start", info.start);
    json.add("capacity", info.capacity);
    json.add("used", std::clamp(wal_end, info.start, info.end()) - info.start);
    json.add("state", state);
    return json.finish();
  }

  std::string memtables() const {
    const bool is_flushing = std::ranges::any_of(jobs_.running, &JobLog::Job::is_flush);
    return json_array(memtables_of(*view_), [&](const Memtable* memtable) {
      const std::string_view state = memtable == view_->active.get() ? "active"
                                     : is_flushing && memtable == view_->immutables.back().get()
                                         ? "flushing"
                                         : "immutable";
      JsonObject json;
      json.add("id", memtable->log_position());
      json.add("state", state);
      json.add("entries", memtable->entry_count());
      json.add("bytes", memtable->empty() ? 0 : memtable->used_bytes());
      json.add("fill", memtable->empty() ? 0 : 1 - memtable->free_share());
      return json.finish();
    });
  }

  // One item for all of them; there is at least one.
  std::string tables(TableSpan group) const {
    TierStatistics sum;
    std::string_view first_key = group.front()->summary.smallest_key;
    std::string_view last_key;
    for (const auto& table : group) {
      const TableSummary& summary = table->summary;
      sum.bytes += summary.file_bytes;
      sum.entries += summary.entry_count;
      sum.tombstones += summary.tombstone_count + summary.range_tombstone_count;
      first_key = std::min(first_key, summary.smallest_key.view());
      last_key = std::max(last_key, summary.largest_key.view());
    }
    const auto is_resident = [](const auto& table) { return table->reader->resident(); };
    const auto is_input = [this](const auto& table) {
      return std::ranges::binary_search(jobs_.input_tables, table->summary.file_number);
    };
    JsonObject json;
    json.add("file", file_name(FileType::kTable, group.front()->summary.file_number));
    json.add("count", group.size());
    json.add("bytes", sum.bytes);
    json.add("entries", sum.entries);
    json.add("tombstones", sum.tombstones);
    json.add("first_key", key_text(first_key));
    json.add("last_key", key_text(last_key));
    json.add("resident", std::ranges::all_of(group, is_resident));
    json.add("compacting", std::ranges::any_of(group, is_input));
    json.add("damaged", std::ranges::any_of(group, &StoredTable::is_damaged));
    return json.finish();
  }

  std::string run(const Run& of) const {
    JsonObject json;
    json.add("run", of.number);
    json.raw("tables", json_array(groups_of(of.tables, kMostTablesOfRun),
                                  [this](TableSpan group) { return tables(group); }));
    return json.finish();
  }

  // Fragments are summed by their age in their partitions, and the oldest ones together.
  std::string partitions(PartitionSpan group) const {
    std::vector<Tables> fragments;
    Tables bottoms;
    for (const auto& partition : group) {
      for (std::size_t age = 0; age < partition->fragments.size(); ++age) {
        const std::size_t item = std::min(age, kMostFragments - 1);
        if (item == fragments.size()) fragments.emplace_back();
        fragments[item].push_back(partition->fragments[age]);
      }
      if (partition->bottom != nullptr) bottoms.push_back(partition->bottom);
    }
    JsonObject json;
    json.add("index", static_cast<uint64_t>(group.data() - version_.partitions.data()));
    json.add("count", group.size());
    json.add("from", key_text(group.front()->lower));
    json.raw("fragments", json_array(fragments, [this](TableSpan each) { return tables(each); }));
    json.raw("bottom", bottoms.empty() ? "null" : tables(bottoms));
    return json.finish();
  }

  std::string value_files() const {
    std::vector<const ValueFileSummary*> newest;
    for (auto file = version_.value_files.rbegin();
         file != version_.value_files.rend() && newest.size() < kMostFiles; ++file) {
      newest.push_back(&file->second->summary);
    }
    JsonObject json;
    json.add("count", statistics_.value_files);
    json.add("bytes", statistics_.value_file_bytes);
    json.add("live_bytes", statistics_.value_file_live_bytes);
    json.raw("files", json_array(newest, [](const ValueFileSummary* summary) {
               JsonObject file;
               file.add("file", file_name(FileType::kValues, summary->file_number));
               file.add("bytes", summary->file_bytes);
               return file.finish();
             }));
    return json.finish();
  }

  std::string job(const JobLog::Job& of, bool has_finished) const {
    const auto if_finished = [&](uint64_t number) {
      return has_finished ? std::optional(number) : std::nullopt;
    };
    JsonObject json;
    json.add("id", of.id);
    json.add("kind", std::string_view(of.is_flush ? "flush" : "compaction"));
    json.add("reason", std::string_view(of.reason.data()));
    json.add("age_ms", (now_ns_ - of.started_ns) / kNsPerMs);
    add_nullable(&json, "duration_ms", if_finished(of.duration_ns / kNsPerMs));
    add_nullable(&json, "bytes_read", if_finished(of.bytes_read));
    add_nullable(&json, "bytes_written", if_finished(of.bytes_written));
    return json.finish();
  }

  const std::size_t most_partitions_;
  const LogWriter& log_;
  const std::shared_ptr<const ReadView> view_;
  const Version& version_;
  const Statistics statistics_;
  JobLog::Contents jobs_;
  const uint64_t now_ns_;  // taken after jobs_
};

}  // namespace
}  // namespace ashlar::web::picture

namespace ashlar::web {

std::vector<const Memtable*> memtables_of(const ReadView& view) {
  std::vector<const Memtable*> memtables{view.active.get()};
  for (const auto& memtable : view.immutables) memtables.push_back(memtable.get());
  return memtables;
}

std::string engine_picture(const Engine& engine, std::size_t most_partitions) {
  return picture::Picture(engine, most_partitions).to_json();
}

}  // namespace ashlar::web
