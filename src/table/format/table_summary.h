// What the manifest keeps about a table.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/byte_buffer.h"
#include "base/entry.h"
#include "base/limits.h"
#include "base/range_tombstones.h"
#include "base/shared_key.h"
#include "table/format/expiry_sample.h"

namespace ashlar {

// How many value bytes of a value file a table points to.
struct ValueReference {
  uint64_t file_number = 0;
  uint64_t bytes = 0;

  friend bool operator==(const ValueReference&, const ValueReference&) = default;
};

struct TableSummary {
  uint64_t file_number = 0;
  uint64_t file_bytes = 0;
  uint64_t entry_count = 0;
  uint64_t tombstone_count = 0;  // deletions of one key
  uint64_t range_tombstone_count = 0;
  uint64_t expiring_count = 0;
  uint64_t earliest_expiry_ms = 0;  // of the expiring entries; 0 if there are none
  uint64_t latest_expiry_ms = 0;
  // Key and value bytes of set entries; for a value pointer, the length that it names.
  uint64_t user_bytes = 0;
  // When about a quarter of them will have expired; 0: never, or it is not known.
  uint64_t quarter_expired_ms = 0;
  // Of entries and range tombstones.
  SequenceNumber smallest_sequence = 0;
  SequenceNumber largest_sequence = 0;
  // Every key of an entry and every key that a range tombstone deletes lies between these, both
  // included; the end of a range tombstone counts although it is not in the range.
  SharedKey smallest_key;
  SharedKey largest_key;
  // A range tombstone without end reaches past largest_key.
  bool unbounded = false;
  uint32_t file_checksum = 0;  // of all bytes but pages' checksums, the header page last
  std::vector<ValueReference> value_references;  // sorted by file number

  friend bool operator==(const TableSummary&, const TableSummary&) = default;
};

// Counts what goes into a table.
class TableSummarizer {
 public:
  // In [ORDER-1] order.
  void add(const EntryView& entry) {
    cover_sequence(entry.sequence);
    if (summary_.entry_count == 0) [[unlikely]]
      first_key_ = entry.key;
    last_key_.assign(entry.key);
    ++summary_.entry_count;
    if (!entry.is_plain()) return count_not_plain(entry);
    summary_.user_bytes += entry.key.size() + entry.value.size();
  }
  // In any order, also between entries.
  void add(const RangeTombstoneView& tombstone);

  bool empty() const { return summary_.entry_count == 0 && summary_.range_tombstone_count == 0; }
  uint64_t entry_count() const { return summary_.entry_count; }
  std::string_view last_key() const { return last_key_.view(); }
  // File number, length and checksum are left for the caller.
  TableSummary summary() const;

 private:
  void cover_sequence(SequenceNumber sequence) {
    if (sequence < summary_.smallest_sequence || empty()) summary_.smallest_sequence = sequence;
    if (sequence > summary_.largest_sequence) summary_.largest_sequence = sequence;
  }
  void count_not_plain(const EntryView& entry);

  TableSummary summary_;  // without its keys
  std::string tombstones_begin_;
  std::string tombstones_end_;
  std::string first_key_;
  ByteBuffer last_key_;
  ExpirySample expiries_;
};

}  // namespace ashlar
