#include "read/settled_count.h"

#include <algorithm>
#include <utility>

#include "base/chunked_string.h"
#include "base/epoch.h"
#include "base/hash.h"
#include "base/immediate.h"
#include "base/key_space.h"
#include "base/limits.h"
#include "base/try.h"
#include "read/deleted_ranges.h"
#include "read/range_sources.h"

namespace ashlar {
namespace {

// Looking up a newer key in the table costs as much as visiting this many keys.
constexpr uint64_t kVisitsPerLookup = 8;
// A table is searched for heads only for a count of at least this fraction of its entries.
constexpr uint64_t kTableShareForHeadSearch = 8;

bool has_only_lasting_keys(const TableSummary& summary) {
  return summary.largest_sequence == 0 && summary.tombstone_count == 0 &&
         summary.expiring_count == 0;
}

// The summary does not tell of heads without a TTL.
Result<bool> may_have_heads(const Table& table, uint64_t counted_entries) {
  if (!table.knows_heads() &&
      counted_entries < table.summary().entry_count / kTableShareForHeadSearch)
    return true;
  return table.has_heads();
}

// Calls visit(entry) with the newest visible version of each key in [from, to), until it returns
// false. Returns whether it came to the end.
template <typename Visit>
Result<bool> visit_newest(MergingIterator& entries, SequenceNumber visible, std::string_view from,
                          std::string_view to, const Visit& visit) {
  std::string last;
  entries.seek(from, kMaximumSequence);
  for (uint64_t step = 0; entries.valid() && entries.entry().key < to; entries.next(), ++step) {
    ASHLAR_TRY(immediate::check_step(step));
    const EntryView& entry = entries.entry();
    if (entry.sequence > visible || entry.key == last) continue;
    last.assign(entry.key);
    ASHLAR_TRY_ASSIGN(const bool goes_on, visit(entry));
    if (!goes_on) return false;
  }
  ASHLAR_TRY(entries.status());
  return true;
}

bool is_counted(const EntryView& entry, const CountedEntries& wanted) {
  if (!entry.is_live(wanted.now_ms)) {
    if (wanted.clock != nullptr) wanted.clock->note_expired(entry.expires_at_ms);
    return false;
  }
  return !marks_head(entry.expires_at_ms) || wanted.counts_heads ||
         (!entry.value_is_pointer && is_chunked_head(entry.value, entry.expires_at_ms));
}

// Corrects the table's number of keys by what is newer than the table. False if that is too much.
Result<bool> count_newer(const ReadView& view, const CountedEntries& wanted, const Table& table,
                         std::string_view from, SettledCount* count) {
  ASHLAR_TRY(view.check_order(true));
  EntryIterators iterators = iterators_of(view, wanted.visible, false);
  iterators.pop_back();
  if (iterators.empty()) return true;
  MergingIterator newer(std::move(iterators));
  uint64_t keys = 0;
  const auto are_few = [&](const EntryView&) -> Result<bool> {
    return ++keys <= count->keys / kVisitsPerLookup;
  };
  Result<bool> has_few = visit_newest(newer, wanted.visible, from, count->end, are_few);
  if (!has_few.value_or(false) || keys == 0) return has_few;
  return visit_newest(
      newer, wanted.visible, from, count->end, [&](const EntryView& entry) -> Result<bool> {
        const EpochGuard guard;
        TableLookup lookup;
        ASHLAR_TRY_ASSIGN(const bool is_in_table,
                          table.get(entry.key, hash_key(entry.key), wanted.visible, &lookup));
        if (is_in_table) --count->keys;
        if (!is_counted(entry, wanted)) return true;
        ++count->keys;
        if (const uint64_t deadline_ms = deadline_of(entry.expires_at_ms); deadline_ms != 0)
          count->first_deadline_ms = std::min(count->first_deadline_ms, deadline_ms);
        return true;
      });
}

}  // namespace

Result<SettledCount> count_settled(const ReadView& view, const CountedEntries& wanted,
                                   std::string_view from, std::string_view to) {
  if (view.version->level_count() == 0) return SettledCount();
  const Level& oldest = view.version->oldest_level();
  std::size_t number = oldest.table_of(from);
  if (from > oldest.tables()[number]->summary.largest_key && ++number == oldest.tables().size())
    return SettledCount();
  const Table& table = *oldest.tables()[number]->reader;
  const TableSummary& summary = table.summary();
  if (from < summary.smallest_key) return SettledCount{std::string(summary.smallest_key)};
  std::string end = std::string(summary.largest_key) + '\0';
  if (!to.empty() && to < end) end = to;
  if (!has_only_lasting_keys(summary) || !DeletedRanges(view).spare(from, end))
    return SettledCount{std::move(end)};

  SettledCount count{std::move(end)};
  ASHLAR_TRY_ASSIGN(count.keys, table.count_entries(from, count.end));
  bool is_exact = !wanted.may_have_heads || wanted.counts_heads ||
                  (is_index_key(from) && is_index_key(count.end));
  if (!is_exact) {
    ASHLAR_TRY_ASSIGN(const bool has_heads, may_have_heads(table, count.keys));
    is_exact = !has_heads;
  }
  if (is_exact) {
    ASHLAR_TRY_ASSIGN(is_exact, count_newer(view, wanted, table, from, &count));
  }
  if (!is_exact) count.keys = 0;
  return count;
}

}  // namespace ashlar
