// A place in a table: the search and the steps that point lookups of old versions, iterators and
// scanners share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "ashlar/status.h"
#include "base/entry.h"
#include "base/prefetch.h"
#include "table/format/fences.h"
#include "table/format/leaf.h"
#include "table/page_reader.h"
#include "table/storage/table_file.h"

namespace ashlar {

// Moves through the records in [ORDER-1] order. After a move that fails, and beyond either end, it
// is not valid. The record's views live until the next move.
//
// Ownership: `file` and the readers must outlive it.
// Threads:   one at a time.
class TableCursor {
 public:
  // Leaves are read by `data`, fences by `index` unless the file keeps them; they may be the same.
  TableCursor(const TableFile& file, PageReader& data, PageReader& index)
      : file_(file), data_(data), index_(index), image_(data.image()) {
    if (const char* const image = index.image(); image != nullptr) {
      fences_ = image + std::size_t{file.header().fence_page} * kPageBytes;
      if (const auto* const aids = file.search_aids(); aids != nullptr) samples_ = &aids->samples;
    } else if (const auto* const kept = file.kept_fences(); kept != nullptr) {
      fences_ = kept->pages();
      samples_ = &kept->samples();
    }
  }

  bool valid() const { return page_ != 0; }
  // Decoded when it is first asked for, as most of what ranges search is not.
  const Record& record() const {
    if (!decoded_) decode();
    return record_;
  }
  // What precedes the record's suffix in its key.
  std::string_view prefix() const { return prefix_; }
  bool key_is(std::string_view key) const;
  // The first page of the leaf; 0 if not valid.
  uint32_t page() const { return page_; }
  // Of the leaf.
  bool wide() const { return span_ > 1; }
  uint32_t span() const { return span_; }  // in pages
  // About how many records will be looked at behind the next seek(): no more are fetched at once.
  void expect(uint64_t records) { expected_ = records; }
  // The record's place in the leaf, and how many records the leaf has.
  uint32_t slot() const { return slot_; }
  uint32_t count() const { return count_; }
  // The bytes that the record of a wide leaf points into; the cursor is of no use afterwards.
  WideRecord take_wide() { return std::move(wide_); }

  Status seek_first();
  Status seek_last();
  // To the first record of the leaf that the page belongs to, or behind the last page.
  Status seek_page(uint32_t page);
  Status seek(std::string_view key, SequenceNumber sequence);
  // seek() in steps, each of which asks for the memory that the next one looks at; see
  // EntryIterator::seek_step(). A step that fails is the last one.
  static constexpr int kLastSeekStep = 4;
  Status seek_step(int step, std::string_view key, SequenceNumber sequence) {
    if (step == 0) seek_fences(key);
    if (step == 1) return seek_leaf(key, sequence);
    if (step == 2) fetch_leaf();
    if (step == 3) return seek_slots(key, sequence);
    return step == kLastSeekStep ? seek_record(key, sequence) : Status();
  }
  // Before the last step, if the cursor is valid: the sought record lies here, or soon behind.
  const char* near_sought() const {
    return leaf_.page() +
           (sought_slots_.from < count_ ? leaf_.record_offset(sought_slots_.from) : kPageBytes);
  }
  Status next();
  Status previous();
  // Of a leaf that is not wide.
  const LeafView& leaf() const { return leaf_; }
  // For whoever reads `count` slots from this one on by himself: fetches what step() would.
  void prefetch_behind(uint32_t count) const {
    const uint64_t most = expected_ - std::min<uint64_t>(expected_, kPrefetchDistance);
    const uint32_t from = slot_ + kPrefetchDistance;
    const uint32_t to = from + static_cast<uint32_t>(std::min<uint64_t>(most, count));
    prefetch_records(from, to);
    for (uint32_t slot = std::max(from, count_); slot < to; ++slot) prefetch_record(slot);
  }
  // The same backward, for whoever reads `count` slots up to this one: fetches those.
  void prefetch_before(uint32_t count) const { prefetch_records(slot_ + 1 - count, slot_ + 1); }
  void skip_back(uint32_t slots) { enter_slot(slot_ - slots); }
  // Moves so many slots ahead within the leaf. Whoever reads more than was expected goes on.
  void skip(uint32_t slots) {
    expected_ = expected_ > slots + uint64_t{1} ? expected_ - slots - 1 : UINT64_MAX;
    enter_slot(slot_ + slots);
  }
  // next() within the leaf, which cannot fail; false at its last record.
  bool step() {
    if (slot_ + 1 >= count_) return false;
    enter_slot(slot_ + 1);
    prefetch_record(slot_ + kPrefetchDistance);
    return true;
  }

 private:
  // Records ahead of a scan that are fetched, so that it need not wait for memory.
  static constexpr uint32_t kPrefetchDistance = 8;

  void seek_fences(std::string_view key);
  Status seek_leaf(std::string_view key, SequenceNumber sequence);
  // Does nothing but ask, as it takes a processor longest to find out where a page lies: it does so
  // for several pages at once only if no search comes between.
  void fetch_leaf() const;
  Status seek_slots(std::string_view key, SequenceNumber sequence);
  Status seek_record(std::string_view key, SequenceNumber sequence);

  Status find_page(uint32_t page, const char** bytes) {
    if (image_ == nullptr) return read_page(page, bytes);
    *bytes = image_ + std::size_t{page} * kPageBytes;
    return {};
  }
  Status read_page(uint32_t page, const char** bytes);
  // How many pages the expected records lie on, about; 0 if that is not known.
  uint32_t expected_pages() const;
  // Where the fences don't tell a few pages [low, high) from the sought key, as whenever that is a
  // leaf's first: reads them at once, with the one before them and the expected ones behind.
  void read_together(uint32_t low, uint32_t high);
  // Of those slots that this leaf has.
  void prefetch_records(uint32_t from, uint32_t to) const {
    if (span_ > 1) return;
    const char* const offsets = leaf_.offsets();
    to = std::min(to, count_);
    for (uint32_t slot = from; slot < to; ++slot) {
      const char* const record = leaf_.page() + load<uint16_t>(offsets + 2 * slot);
      prefetch_line(record);
      prefetch_line(record + 64);
    }
  }
  // Of this leaf, or if there is no such slot, what would be about its place in the next one.
  void prefetch_record(uint32_t slot) const {
    if (slot < count_) {
      prefetch_records(slot, slot + 1);
    } else if (image_ != nullptr && page_ + span_ <= file_.header().data_page_count) {
      const std::size_t line = (slot - count_) % kPrefetchDistance * 128;
      const char* const page = image_ + std::size_t{page_ + span_} * kPageBytes + line;
      prefetch_line(page);
      prefetch_line(page + 64);
    }
  }

  Status fail(uint32_t page, std::string_view what);
  Status enter_leaf(uint32_t page);
  Status enter_leaf_at(uint32_t page, LeafView leaf);
  Status enter_leaf_around(uint32_t page);
  Status assemble_wide();
  void enter_slot(uint32_t slot) {
    slot_ = slot;
    decoded_ = span_ > 1;  // by assemble_wide()
  }
  void decode() const {
    decode_trusted_record(leaf_.page() + leaf_.record_offset(slot_), &record_);
    decoded_ = true;
  }
  bool before(std::string_view key, SequenceNumber sequence) const;
  Result<uint64_t> fence(uint32_t number);
  // The first fence, from `low` on, that is at least `wanted`.
  Result<uint32_t> search_fences(uint32_t low, uint64_t wanted);
  // The first page of the first leaf that begins with an entry not before (key, sequence); behind
  // the last page if there is none.
  Result<uint32_t> search_leaves(std::string_view key, SequenceNumber sequence);

  const TableFile& file_;
  PageReader& data_;
  PageReader& index_;
  const char* const image_;                 // of data_, or null
  const char* fences_ = nullptr;            // their pages, if those are in memory
  const FenceSamples* samples_ = nullptr;   // of fences_, if there are any
  FenceStretch stretch_;                    // by seek_fences(): where to search; empty if among all
  uint32_t sought_ = 0;                     // by seek_leaf(): a page of the leaf
  LeafView::SlotRange sought_slots_{0, 0};  // by seek_slots()
  uint64_t expected_ = UINT64_MAX;
  uint32_t page_ = 0;
  uint32_t span_ = 0;
  uint32_t slot_ = 0;
  uint32_t count_ = 0;
  LeafView leaf_;  // not of a wide leaf, whose record is in wide_
  WideRecord wide_;
  std::string_view prefix_;
  mutable Record record_;         // if decoded_, which a wide leaf's is at once
  mutable bool decoded_ = false;  // the record in slot_
};

}  // namespace ashlar
