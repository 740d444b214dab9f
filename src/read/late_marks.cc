#include "read/late_marks.h"

#include <algorithm>
#include <iterator>
#include <new>
#include <string>
#include <string_view>
#include <vector>

#include "base/epoch.h"
#include "base/hash.h"
#include "base/limits.h"

namespace ashlar {
namespace {

class LateMarker {
 public:
  LateMarker(const Version& version, const std::atomic<bool>& stop)
      : version_(version), stop_(stop) {}

  // Whether there are tables that lack marks.
  bool find_tables() {
    for (const auto& partition : version_.partitions) {
      if (partition->bottom != nullptr) look_at(*partition->bottom, 0);
      for (std::size_t i = 0; i < partition->fragments.size(); ++i) {
        look_at(*partition->fragments[i], i + 1);
      }
    }
    if (found_) newer_runs_ = version_.runs.size();
    const std::size_t levels = levels_.size();
    for (std::size_t run = version_.runs.size(); run-- > 0;) {
      const bool had_found = found_;
      for (const auto& table : version_.runs[run]->tables) look_at(*table, levels + run);
      if (!had_found && found_) newer_runs_ = run;
    }
    return found_;
  }

  // [VIEW-1] Everything in a memtable is newer than all tables of its view.
  void show(const Memtable& memtable) {
    if (!memtable.has_deletes()) return;
    const std::size_t end = memtable.complete_end();
    EntryView entry;
    for (RecordNumber at = memtable.first_record(end); at != 0 && !stopped();
         at = memtable.record_behind(at, end)) {
      memtable.read_entry_at(at, &entry);
      if (entry.kind == EntryKind::kDelete) show(entry);
    }
  }

  // [VER-1] Everything in a run is newer than all that lies below it. What lies above it, and is
  // newer, has sequences that tell so.
  void show_runs() {
    for (std::size_t run = 0; run < newer_runs_; ++run) {
      for (const auto& table : version_.runs[run]->tables) {
        const TableSummary& summary = table->summary;
        if (summary.tombstone_count > 0 && table->reader->resident() &&
            summary.largest_key >= from_ && summary.smallest_key <= last_) {
          show(*table->reader);
        }
      }
    }
  }

 private:
  // In the order of keys within a level, whose tables have none in common.
  void look_at(const StoredTable& table, std::size_t level) {
    if (!table.reader->begin_marking()) return;
    if (!stopped()) table.reader->mark_tombstones();
    const TableSummary& summary = table.summary;
    if (!found_ || summary.smallest_key < from_) from_ = summary.smallest_key;
    if (!found_ || summary.largest_key > last_) last_ = summary.largest_key;
    found_ = true;
    if (levels_.size() <= level) levels_.resize(level + 1);
    levels_[level].push_back(&table);
  }
  void show(const Table& deletions) {
    const auto entries = deletions.new_iterator();
    for (entries->seek(from_, kMaximumSequence); entries->valid() && !stopped(); entries->next()) {
      const EntryView& entry = entries->entry();
      if (entry.key > last_) break;
      if (entry.kind == EntryKind::kDelete) show(entry);
    }
  }
  void show(const EntryView& deletion) {
    if (deletion.key < from_ || deletion.key > last_) return;
    const uint64_t hash = hash_key(deletion.key);
    const EpochGuard guard;
    for (const std::vector<const StoredTable*>& tables : levels_) {
      const auto behind = std::upper_bound(tables.begin(), tables.end(), deletion.key,
                                           [](std::string_view key, const StoredTable* table) {
                                             return key < table->summary.smallest_key;
                                           });
      if (behind == tables.begin()) continue;
      const StoredTable& table = **std::prev(behind);
      if (deletion.key > table.summary.largest_key) continue;
      table.reader->mark_dead(deletion.key, hash, deletion.sequence);
    }
  }
  bool stopped() const { return stop_.load(std::memory_order_relaxed); }

  const Version& version_;
  const std::atomic<bool>& stop_;
  std::vector<std::vector<const StoredTable*>> levels_;  // of tables that lack marks
  bool found_ = false;                                   // any
  std::string from_;                                     // their keys, the last one included
  std::string last_;
  std::size_t newer_runs_ = 0;  // than the oldest of them
};

}  // namespace

void mark_late(const Version& version, std::vector<std::shared_ptr<const Memtable>> memtables,
               const std::atomic<bool>& stop) noexcept {
  try {
    LateMarker marker(version, stop);
    if (!marker.find_tables()) return;
    for (; !memtables.empty(); memtables.pop_back()) marker.show(*memtables.back());
    marker.show_runs();
  } catch (const std::bad_alloc&) {
  }
}

}  // namespace ashlar
