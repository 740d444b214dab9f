#include "db/write/latest_state.h"

#include <algorithm>

#include "base/limits.h"
#include "base/mutants.h"
#include "base/try.h"

namespace ashlar {
namespace {

struct Since {
  SequenceNumber sequence;
  const LatestState::IsIgnored& is_ignored;
};

bool is_newer(const EntryView& entry, Since since) {
  if (ASHLAR_MUTANT("tombstones-not-validated") && entry.kind == EntryKind::kDelete) return false;
  return entry.sequence > since.sequence && !(since.is_ignored && since.is_ignored(entry.key));
}

// The first entry in [from, to) that is newer than `since`; false if there is none. Nothing if
// `limit` entries did not tell.
Result<std::optional<bool>> find_newer(EntryIterator& entries, std::string_view from,
                                       std::string_view to, Since since, uint64_t limit,
                                       std::string* key) {
  for (entries.seek(from, kMaximumSequence); entries.valid(); entries.next()) {
    if (!before_end(entries.entry().key, to)) return std::optional(false);
    if (is_newer(entries.entry(), since)) {
      key->assign(entries.entry().key);
      return std::optional(true);
    }
    if (limit-- == 0) return std::optional<bool>();
  }
  ASHLAR_TRY(entries.status());
  return std::optional(false);
}

// The same of a memtable, by a look at all that was added since.
bool find_added(const Memtable& memtable, std::size_t place, std::string_view from,
                std::string_view to, Since since, std::string* key) {
  const std::size_t end = memtable.complete_end();
  EntryView entry;
  for (RecordNumber at = memtable.first_record_from(place, end); at != 0;
       at = memtable.record_behind(at, end)) {
    memtable.read_entry_at(at, &entry);
    if (entry.key < from || !before_end(entry.key, to) || !is_newer(entry, since)) continue;
    key->assign(entry.key);
    return true;
  }
  return false;
}

// Takes no longer than twice the shorter way: of what the range holds, which has to be sorted, and
// of what was added since.
Result<bool> find_newer_in_memtable(const Memtable& memtable, std::string_view from,
                                    std::string_view to, Since since, std::string* key) {
  constexpr std::size_t kFewBytes = std::size_t{64} << 10;
  const std::size_t place = memtable.place_behind(since.sequence);
  const std::size_t added_bytes = memtable.used_bytes() - place;
  if (added_bytes > kFewBytes) {
    const uint64_t added = memtable.entry_count() * added_bytes / memtable.used_bytes();
    ASHLAR_TRY_ASSIGN(
        const std::optional<bool> found,
        find_newer(*memtable.new_iterator_at(kMaximumSequence), from, to, since, added, key));
    if (found) return *found;
  }
  return find_added(memtable, place, from, to, since, key);
}

// A key of [from, to) that a range tombstone newer than `since` covers.
bool covered_by_newer(const RangeTombstones& tombstones, std::string_view from, std::string_view to,
                      SequenceNumber since, std::string* key) {
  if (ASHLAR_MUTANT("range-tombstones-not-validated")) return false;
  const auto& fragments = tombstones.fragments();
  auto fragment = std::partition_point(
      fragments.begin(), fragments.end(),
      [&](const RangeTombstones::Fragment& each) { return !before_end(from, each.to); });
  for (; fragment != fragments.end() && before_end(fragment->from, to); ++fragment) {
    if (fragment->newest(kMaximumSequence) <= since) continue;
    key->assign(std::max<std::string_view>(from, fragment->from));
    return true;
  }
  return false;
}

bool overlaps(const TableSummary& table, std::string_view from, std::string_view to) {
  return before_end(table.smallest_key, to) && table.largest_key >= from;
}

}  // namespace

const ReadView& LatestState::view() const {
  if (view_ == nullptr) {
    guard_.emplace();
    view_ = views_->pointer().load(std::memory_order_acquire);
  }
  return *view_;
}

Status LatestState::find(std::string_view key, FoundEntry* found) const {
  return reader_->find_in(view(), key, kMaximumSequence, found, 0);
}

std::unique_ptr<UserCursor> LatestState::keys_from(std::string_view from) const {
  static const auto& no_listener = *new UserCursor::ScanListener();  // static objects may commit
  const CursorBoundsView bounds{.from = from, .keys_only = true, .heads = true};
  return std::make_unique<UserCursor>(view(), last_sequence_, 1, bounds, &views_->source_pool(),
                                      no_listener, nullptr);
}

SequenceNumber LatestState::newest_tombstone_covering(std::string_view key) const {
  if (ASHLAR_MUTANT("range-tombstones-not-validated")) return 0;
  SequenceNumber newest = view().active->range_tombstones().covering(key, kMaximumSequence);
  for (const auto& memtable : view().immutables) {
    newest = std::max(newest, memtable->range_tombstones().covering(key, kMaximumSequence));
  }
  return std::max(newest, view().version->range_tombstones().covering(key, kMaximumSequence));
}

Result<bool> LatestState::changed(std::string_view key, uint64_t hash, SequenceNumber since) const {
  std::optional<EpochGuard> guard;
  if (!has_lock()) guard.emplace();
  if (newest_tombstone_covering(key) > since) return true;
  EntryView entry;
  if (view().active->get(key, hash, kMaximumSequence, &entry)) return is_newer(entry, {since, {}});
  for (const auto& memtable : view().immutables) {
    if (memtable->get(key, hash, kMaximumSequence, &entry)) return is_newer(entry, {since, {}});
  }
  if (view().version->largest_sequence() <= since) return false;
  TableLookup lookup;
  ASHLAR_TRY_ASSIGN(const bool found,
                    view().version->get_in_newer_tables(key, hash, since, &lookup));
  return found && is_newer(lookup.entry, {since, {}});
}

Result<bool> LatestState::changed_within(std::string_view from, std::string_view to,
                                         SequenceNumber since, std::string* changed_key,
                                         const IsIgnored& is_ignored) const {
  const auto in_memtable = [&](const Memtable& memtable) -> Result<bool> {
    if (!has_lock()) return false;
    for (const auto& layer : memtable.range_tombstones().layers()) {
      if (covered_by_newer(*layer, from, to, since, changed_key)) return true;
    }
    if (memtable.largest_sequence() <= since || memtable.entry_count() == 0) return false;
    return find_newer_in_memtable(memtable, from, to, {since, is_ignored}, changed_key);
  };
  ASHLAR_TRY_ASSIGN(bool changed, in_memtable(*view().active));
  for (auto it = view().immutables.begin(); !changed && it != view().immutables.end(); ++it) {
    ASHLAR_TRY_ASSIGN(changed, in_memtable(**it));
  }
  if (changed || view().version->largest_sequence() <= since) return changed;
  if (covered_by_newer(view().version->range_tombstones(), from, to, since, changed_key)) {
    return true;
  }
  for (const auto& table : view().version->all_tables()) {
    const TableSummary& summary = table->summary;
    if (summary.largest_sequence <= since || !overlaps(summary, from, to)) continue;
    ASHLAR_TRY_ASSIGN(const std::optional<bool> found,
                      find_newer(*table->reader->new_iterator(), from, to, {since, is_ignored},
                                 UINT64_MAX, changed_key));
    if (found.value_or(false)) return true;
  }
  return false;
}

}  // namespace ashlar
