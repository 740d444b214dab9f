// Data pages: the records of a table, in [ORDER-1] order.
//
//   leaf      0    1    2     4      6    8        aligned to 4
//             +----+----+-----+------+----+--------+---------+-------+------- - - -
//             | 1  |span|count|prefix| 0  | prefix | offsets | heads | records
//             +----+----+-----+------+----+--------+---------+-------+------- - - -
//   continued +----+----+----------+------------------------------ - - -
//             | 2  |page| 0        | next 4088 bytes of the record
//             +----+----+----------+------------------------------ - - -
//
// A record starts at a multiple of four, at the first one behind its predecessor:
//
//   +-------+--------+-------+- - - - - +- - - - - -+------------+-------+
//   | flags | suffix | value | sequence | expires at| key suffix | value |
//   | 1     | varint | varint| varint   | 8         |            |       |
//   +-------+--------+-------+- - - - - +- - - - - -+------------+-------+
//
// Example (set "key1" = "a" with sequence 7, then "key2" deleted; first 40 bytes of the page):
//   01 01 02 00 03 00 00 00 | 6b 65 79 00 | 14 00 1c 00 | 00 31 00 32 |
//   41 01 01 07 31 61 00 00 | 02 01 00 32 00 00 00 00 | ...
//
// [LEAF-1] A leaf of one page holds whole records; a wide leaf holds one record, which goes on in
//          span - 1 continued pages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "base/entry.h"
#include "table/format/table_format.h"

namespace ashlar {

inline constexpr std::size_t kLeafHeaderBytes = 8;
inline constexpr std::size_t kContinuedHeaderBytes = 4;
inline constexpr std::size_t kContinuedContentBytes = kPageContentBytes - kContinuedHeaderBytes;
inline constexpr uint32_t kMaximumLeafRecords = 512;
inline constexpr uint32_t kMaximumLeafSpan = 255;
// Flags, three varints and an expiry.
inline constexpr std::size_t kMaximumRecordFrontBytes = 1 + 3 * kMaximumVarint64Bytes + 8;
// In a wide leaf the record follows the header, one offset and one head.
inline constexpr std::size_t kWideRecordOffset = kLeafHeaderBytes + 4;

enum class PageKind : unsigned char { kLeaf = 1, kContinued = 2 };

namespace record_flags {
inline constexpr unsigned kKindMask = 0x0f;
inline constexpr unsigned kExpires = 0x10;
inline constexpr unsigned kPointer = 0x20;
inline constexpr unsigned kSequence = 0x40;
}  // namespace record_flags

// One record, decoded; views into its page or into assembled bytes.
struct Record {
  EntryKind kind = EntryKind::kSet;
  bool value_is_pointer = false;
  SequenceNumber sequence = 0;
  uint64_t expires_at_ms = 0;
  std::string_view suffix;
  std::string_view value;

  EntryView entry(std::string_view key) const {
    return {key, sequence, kind, value_is_pointer, expires_at_ms, value};
  }
};

// The lengths at a record's front, and where its key suffix begins.
struct RecordFront {
  unsigned flags = 0;
  uint64_t suffix_bytes = 0;
  uint64_t value_bytes = 0;
  SequenceNumber sequence = 0;
  uint64_t expires_at_ms = 0;
  const char* body = nullptr;
};

// False if [from, end) does not begin with the front of a record.
inline bool decode_record_front(const char* from, const char* end, RecordFront* front) {
  if (from >= end) return false;
  front->flags = static_cast<unsigned char>(*from++);
  if (((front->flags & 0x8f) - 1u) > 1u) return false;
  if ((from = load_varint(from, end, &front->suffix_bytes)) == nullptr) return false;
  if ((from = load_varint(from, end, &front->value_bytes)) == nullptr) return false;
  front->sequence = 0;
  if ((front->flags & record_flags::kSequence) != 0 &&
      (from = load_varint(from, end, &front->sequence)) == nullptr) {
    return false;
  }
  front->expires_at_ms = 0;
  if ((front->flags & record_flags::kExpires) != 0) {
    if (end - from < 8) return false;
    front->expires_at_ms = load<uint64_t>(from);
    from += 8;
  }
  front->body = from;
  return true;
}

// Decodes the record at `from`, which must end by `end`; returns the byte behind it, or null.
inline const char* decode_record(const char* from, const char* end, Record* record) {
  RecordFront front;
  if (!decode_record_front(from, end, &front)) return nullptr;
  const auto left = static_cast<uint64_t>(end - front.body);
  if (front.suffix_bytes > left || front.value_bytes > left - front.suffix_bytes) return nullptr;
  record->kind = static_cast<EntryKind>(front.flags & record_flags::kKindMask);
  record->value_is_pointer = (front.flags & record_flags::kPointer) != 0;
  record->sequence = front.sequence;
  record->expires_at_ms = front.expires_at_ms;
  record->suffix = {front.body, front.suffix_bytes};
  record->value = {front.body + front.suffix_bytes, front.value_bytes};
  return record->value.data() + record->value.size();
}

// Whether the four bytes at `from`, which may be any, have the lengths of a set with no other flags
// than `allowed`, and a suffix of less than 128 bytes. Then *front has flags and lengths, and its
// body is what follows those.
[[gnu::always_inline]] inline bool decode_short_lengths(const char* from, unsigned allowed,
                                                        RecordFront* front) {
  constexpr unsigned kSuffixLengthGoesOn = 0x8000;
  const auto word = load<uint32_t>(from);
  if ((word & (kSuffixLengthGoesOn | (0xff & ~allowed))) != static_cast<uint32_t>(EntryKind::kSet))
    return false;
  front->flags = word & 0xff;
  front->suffix_bytes = word >> 8 & 0x7f;
  front->value_bytes = word >> 16 & 0xff;
  front->body = from + 3;
  if (front->value_bytes >= 0x80) {
    const std::size_t rest = static_cast<unsigned char>(*front->body++);
    if (rest >= 0x80) return false;  // in a page only of a length with zeros behind it
    front->value_bytes += (rest << 7) - 0x80;
  }
  return true;
}

// Whether the record, of a page that find_page_problem() had no objection to, is a set without
// expiry, and its key's suffix shorter than 128 bytes, as most are; then *record is it.
inline bool decode_simple_record(const char* from, Record* record) {
  RecordFront front;
  if (!decode_short_lengths(from, record_flags::kSequence | record_flags::kPointer, &front))
    return false;
  const char* body = front.body;
  SequenceNumber sequence = 0;
  if ((front.flags & record_flags::kSequence) != 0) body = load_trusted_varint(body, &sequence);
  *record = {.value_is_pointer = (front.flags & record_flags::kPointer) != 0,
             .sequence = sequence,
             .suffix = {body, front.suffix_bytes},
             .value = {body + front.suffix_bytes, front.value_bytes}};
  return true;
}

// Decodes a record of a page that find_page_problem() had no objection to.
inline void decode_trusted_record(const char* from, Record* record) {
  if (decode_simple_record(from, record)) [[likely]]
    return;
  const auto flags = static_cast<unsigned char>(*from++);
  uint64_t suffix_bytes;
  uint64_t value_bytes;
  from = load_trusted_varint(from, &suffix_bytes);
  from = load_trusted_varint(from, &value_bytes);
  record->sequence = 0;
  if ((flags & record_flags::kSequence) != 0) from = load_trusted_varint(from, &record->sequence);
  record->expires_at_ms = 0;
  if ((flags & record_flags::kExpires) != 0) {
    record->expires_at_ms = load<uint64_t>(from);
    from += 8;
  }
  record->kind = static_cast<EntryKind>(flags & record_flags::kKindMask);
  record->value_is_pointer = (flags & record_flags::kPointer) != 0;
  record->suffix = {from, suffix_bytes};
  record->value = {from + suffix_bytes, value_bytes};
}

// A look at a data page that find_page_problem() had no objection to.
class LeafView {
 public:
  LeafView() = default;
  explicit LeafView(const char* page) : page_(page) {}

  const char* page() const { return page_; }
  bool is_leaf() const { return page_[0] == static_cast<char>(PageKind::kLeaf); }
  // Of a leaf: how many pages it takes. Of a continued page: how many pages before it the leaf
  // begins.
  uint32_t span() const { return static_cast<unsigned char>(page_[1]); }
  bool wide() const { return span() > 1; }
  uint32_t count() const { return load<uint16_t>(page_ + 2); }
  std::string_view prefix() const { return {page_ + kLeafHeaderBytes, prefix_bytes()}; }
  std::size_t prefix_bytes() const { return load<uint16_t>(page_ + 4); }
  std::size_t record_offset(uint32_t slot) const { return load<uint16_t>(offsets() + 2 * slot); }
  uint16_t head(uint32_t slot) const { return load<uint16_t>(offsets() + 2 * (count() + slot)); }
  // Where the record offsets of the slots lie, two bytes each.
  const char* offsets() const {
    return page_ + kLeafHeaderBytes + ((prefix_bytes() + 3) & ~std::size_t{3});
  }
  const char* content_end() const { return page_ + kPageContentBytes; }

  // The record in a slot of a leaf that is not wide.
  Record record(uint32_t slot) const {
    Record record;
    decode_trusted_record(page_ + record_offset(slot), &record);
    return record;
  }
  // First slot whose entry is not before (key, sequence); count() if there is none. Not of a wide
  // leaf. In two steps: first, from the top of the page, in which range it lies; then by looking at
  // the records there, unless the range is empty: it is the sought one then.
  struct SlotRange {
    uint32_t from;
    uint32_t to;
  };
  SlotRange slots_like(std::string_view key) const;
  uint32_t lower_bound_in(SlotRange range, std::string_view key, SequenceNumber sequence) const;
  // The slot of the record at `offset`, which may be any within the page, if it has this key; else
  // count(). Not of a wide leaf.
  uint32_t slot_of(std::string_view key, std::size_t offset) const;

 private:
  // Mostly a few bytes, whose comparison takes less than a call.
  bool starts_with_prefix(std::string_view key) const {
    const std::size_t bytes = prefix_bytes();
    if (bytes == 0) return true;
    if (bytes > sizeof(uint64_t) || key.size() < sizeof(uint64_t)) return key.starts_with(prefix());
    const uint64_t difference =
        load<uint64_t>(key.data()) ^ load<uint64_t>(page_ + kLeafHeaderBytes);
    return (__builtin_bswap64(difference) >> (64 - 8 * bytes)) == 0;
  }

  const char* page_ = nullptr;
};

// What is wrong with the structure of a data page, or null: afterwards every record can be decoded
// without leaving the page. Says nothing about the order of records.
const char* find_page_problem(const char* page);
// Whether the keys of a sound leaf begin with a table's prefix.
bool keys_begin_with(const LeafView& leaf, std::string_view prefix);
// What is wrong with the order of a sound leaf's records or with its key heads, or null.
const char* find_order_problem(const LeafView& leaf);

// Appends the pieces of a wide leaf's record, page by page.
class WideRecord {
 public:
  // Takes the record's part on page `index` of the leaf (0 is the first). False if the page is not
  // that part.
  bool append(const char* page, uint32_t index);
  // Decodes what was appended; the views point into this object. False if it is not a record.
  bool decode(Record* record) const;
  void clear() { bytes_.clear(); }
  // Its memory, for whoever has a record from elsewhere.
  std::string* memory() { return &bytes_; }

 private:
  std::string bytes_;
};

// To where the next record may begin.
inline constexpr std::size_t round_up4(std::size_t bytes) {
  return (bytes + 3) & ~std::size_t{3};
}

// Bytes that a page with these contents takes, its checksum not counted.
inline constexpr std::size_t leaf_bytes(std::size_t prefix_bytes, std::size_t count,
                                        std::size_t records_bytes) {
  return kLeafHeaderBytes + round_up4(prefix_bytes) + 4 * count + records_bytes;
}

// Pages that a wide leaf with a record of so many bytes takes.
inline constexpr uint64_t wide_span(uint64_t record_bytes) {
  const std::size_t first = kPageContentBytes - kWideRecordOffset;
  if (record_bytes <= first) return 1;
  return 1 + (record_bytes - first + kContinuedContentBytes - 1) / kContinuedContentBytes;
}

}  // namespace ashlar
