// The records of a settled table in memory, each decoded when its turn has come.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "ashlar/range.h"
#include "base/coding.h"
#include "base/prefetch.h"
#include "table/maplet_seek.h"
#include "table/table.h"
#include "table/table_cursor.h"

namespace ashlar {

// Reads forward, as long as records are sets with neither sequence nor expiry nor pointer, in
// leaves of one page, and keys end within 127 bytes behind their leaf's prefix: every reader sees
// them, and none is a version of another. It knows no errors: whatever it can't read, a
// TableIterator can, or tells what is wrong.
//
// Ownership: the table must outlive it, and every image that it has meanwhile [VIEW-2].
// Threads:   one at a time.
class SettledReader {
 public:
  SettledReader() {}
  SettledReader(const SettledReader&) = delete;
  SettledReader& operator=(const SettledReader&) = delete;

  // Stands in front of the table's first record, of which about `expected` will be read; false if
  // it is not in memory, or its summary tells of other records.
  bool open(const Table& table, uint64_t expected);
  // Goes in front of the first record that is not before `key`, by all steps from 0 to
  // TableCursor::kLastSeekStep; see EntryIterator::seek_step(). False if the table is damaged.
  bool seek_step(int step, std::string_view key);

  // Shows the next record, until another one is shown, and stays in front of it. False, and what
  // was shown stays, if it is of another kind or there is none.
  bool look(Entry* entry);
  // Whether there is none.
  bool is_at_end() const { return slot_ == slots_end_ && page_ == last_page_; }
  // Behind the record that look() showed.
  void pass() { slot_ += sizeof(uint16_t); }

  // Lets take() go on up to `end`, which is above the key that look() showed; empty: no end. Holds
  // until the next look().
  void allow_before(std::string_view end);
  // look() and pass() in a few instructions. False, and nothing has changed, at the end of what is
  // allowed, and wherever that would take more.
  bool take(Entry* entry) {
    if (slot_ == slots_end_) return false;
    Record record;
    if (!decode_settled(&record)) return false;
    // What lies behind a shorter suffix can only make its head higher.
    if (__builtin_bswap64(load<uint64_t>(record.suffix.data())) >= end_head_) return false;
    pass();
    show(record, entry);
    return true;
  }

 private:
  using Piece = unsigned char __attribute__((vector_size(16)));
  // How far ahead of the record that is shown memory is asked for.
  static constexpr std::size_t kAheadBytes = 1280;

  bool decode_settled(Record* record) const {
    const char* const bytes = page_ + load<uint16_t>(slot_);
    return *bytes == static_cast<char>(EntryKind::kSet) && decode_simple_record(bytes, record);
  }
  // Prefix and suffix meet in a register: a load that spans two stores would wait until both have
  // reached the cache. What is loaded around the suffix is of the image, whose data pages are
  // neither its first nor its last.
  void show(const Record& record, Entry* entry) {
    const std::size_t prefix_bytes = prefix_bytes_;
    const char* const from = record.suffix.data() - prefix_bytes % sizeof(Piece);
    char* const to = key_.data() + prefix_bytes / sizeof(Piece) * sizeof(Piece);
    prefetch_ahead_of(record.value);
    store(to, prefix_end_ | (load<Piece>(from) & behind_prefix_));
    const std::size_t bytes = prefix_bytes % sizeof(Piece) + record.suffix.size();
    store(to + sizeof(Piece), load<Piece>(from + sizeof(Piece)));
    for (std::size_t at = 2 * sizeof(Piece); at < bytes; at += sizeof(Piece)) {
      store(to + at, load<Piece>(from + at));
    }
    std::construct_at(&entry->key, key_.data(), prefix_bytes + record.suffix.size());
    std::construct_at(&entry->value, record.value.data(), record.value.size());
  }
  void prefetch_ahead_of(std::string_view value) const {
    const uintptr_t from =
        std::min(reinterpret_cast<uintptr_t>(value.data()) + kAheadBytes, expected_end_);
    prefetch_lines(from, 2 * kLineBytes);
    if (value.size() > 2 * kLineBytes) [[unlikely]]
      prefetch_lines(from + 2 * kLineBytes, value.size() - 2 * kLineBytes);
  }
  // As seek_step().
  bool step_by_maplet(int step, std::string_view key);
  bool step_by_fences(int step, std::string_view key);
  // All steps up to that one, in which the maplet has failed.
  bool catch_up_by_fences(int last_step, std::string_view key);
  // Asks for what is expected from there on, and so much more, as far as show() will not.
  void begin_prefetching(const char* from, std::size_t slack_bytes);
  void enter_leaf(LeafView leaf, uint32_t slot);
  void copy_prefix();

  const char* page_ = nullptr;
  const char* slot_ = nullptr;  // the next record's offset in page_
  const char* slots_end_ = nullptr;
  uint64_t end_head_ = 0;  // take() shows suffixes whose first eight bytes are below it
  uintptr_t expected_end_ = 0;
  // Of the keys in page_, once one was shown: the piece in which the prefix ends, with zeros behind
  // that, and ones in the place of those.
  std::size_t prefix_bytes_ = 0;
  Piece prefix_end_{};
  Piece behind_prefix_{};
  bool has_prefix_ = false;

  const Table* table_ = nullptr;
  const char* last_page_ = nullptr;
  uint64_t expected_bytes_ = 0;
  ImagePageReader image_{nullptr};
  bool seeks_by_maplet_ = false;
  MapletSeek maplet_;
  std::optional<TableCursor> search_;  // by fences
  alignas(Piece) std::array<char, kPageBytes + 2 * sizeof(Piece)> key_;
};

}  // namespace ashlar
