#include "table/format/table_summary.h"

#include <algorithm>

#include "base/head_mark.h"
#include "base/value_pointer.h"

namespace ashlar {
namespace {

void add_reference(std::vector<ValueReference>* references, const ValuePointer& pointer) {
  // Neighbours in key order point into any file: no branch on what is found could be foreseen.
  auto at = references->begin();
  for (std::size_t left = references->size(); left > 0; left /= 2) {
    const std::size_t is_lower = at[left / 2].file_number < pointer.file_number;
    at += (left - left / 2) & (0 - is_lower);
  }
  if (at != references->end() && at->file_number == pointer.file_number) {
    at->bytes += pointer.length;
  } else {
    references->insert(at, {pointer.file_number, pointer.length});
  }
}

}  // namespace

void TableSummarizer::count_not_plain(const EntryView& entry) {
  const uint64_t deadline = deadline_of(entry.expires_at_ms);
  if (deadline != 0) {
    summary_.earliest_expiry_ms =
        summary_.expiring_count++ == 0 ? deadline : std::min(summary_.earliest_expiry_ms, deadline);
    summary_.latest_expiry_ms = std::max(summary_.latest_expiry_ms, deadline);
  }
  if (entry.kind == EntryKind::kDelete) {
    ++summary_.tombstone_count;
    return;
  }
  uint64_t value_bytes = entry.value.size();
  ValuePointer pointer;
  if (entry.value_is_pointer && ValuePointer::decode(entry.value, &pointer)) {
    value_bytes = pointer.length;
    add_reference(&summary_.value_references, pointer);
  }
  const uint64_t bytes = entry.key.size() + value_bytes;
  summary_.user_bytes += bytes;
  if (deadline != 0) expiries_.add(deadline, bytes);
}

void TableSummarizer::add(const RangeTombstoneView& tombstone) {
  cover_sequence(tombstone.sequence);
  const bool first = summary_.range_tombstone_count++ == 0;
  const std::string_view end = tombstone.to.empty() ? tombstone.from : tombstone.to;
  if (first || tombstone.from < tombstones_begin_) tombstones_begin_ = tombstone.from;
  if (first || end > tombstones_end_) tombstones_end_ = end;
  summary_.unbounded |= tombstone.to.empty();
}

TableSummary TableSummarizer::summary() const {
  TableSummary summary = summary_;
  summary.smallest_key = tombstones_begin_;
  summary.largest_key = tombstones_end_;
  if (summary.entry_count == 0) return summary;
  summary.quarter_expired_ms = expiries_.moment_of(summary.user_bytes / 4);
  const bool alone = summary.range_tombstone_count == 0;
  if (alone || first_key_ < summary.smallest_key) summary.smallest_key = first_key_;
  if (alone || last_key() > summary.largest_key) summary.largest_key = last_key();
  return summary;
}

}  // namespace ashlar
