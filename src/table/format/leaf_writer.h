// Making the data pages of table/format/leaf.h.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/byte_buffer.h"
#include "base/entry.h"
#include "table/format/leaf.h"

namespace ashlar {

// Collects entries until a leaf is full, then lays it out: only then it is known what their keys
// have in common. Of no more use once it has thrown std::bad_alloc.
//
// Threads: one at a time.
class LeafWriter {
 public:
  // Takes a copy of the entry, which must be behind the last one, if it fits; the first always does
  // unless it needs more than kMaximumLeafSpan pages. `tag` is handed back by write().
  bool try_add(const EntryView& entry, uint64_t tag, bool tagged);
  bool empty() const { return staged_.empty(); }
  // Pages of the leaf as it would be written now; 0 if it is empty.
  uint32_t span() const { return span_; }
  std::string_view first_key() const { return {bodies_.data(), staged_.front().key_bytes}; }

  struct Placed {
    std::size_t offset;  // of the record, in the leaf
    uint64_t tag;
  };
  // Replaces *pages by the leaf's pages, not sealed, and *placed by its tagged records, then starts
  // anew.
  void write(std::string* pages, std::vector<Placed>* placed);

 private:
  // What a record's front has behind the length of its suffix, encoded, and zeros: it is copied as
  // a whole, whatever its length.
  using FrontEnd = std::array<char, 32>;
  static_assert(sizeof(FrontEnd) >= kMaximumRecordFrontBytes - 1 - kMaximumVarint64Bytes);

  struct Staged {
    Staged(const EntryView& entry, uint64_t its_tag, bool is_tagged);

    std::size_t record_bytes(std::size_t prefix_bytes) const;
    // Returns the record's end, behind which up to sizeof(FrontEnd) zeros are written.
    char* store_record(char* to, const char* body, std::size_t prefix_bytes) const;

    FrontEnd front_end{};
    std::size_t key_bytes;
    std::size_t body_bytes;  // key and value
    uint64_t tag;
    unsigned char front_end_bytes;
    unsigned char flags;
    bool tagged;
  };

  // Count in the last one that is staged, which has this key; false if it does not fit.
  bool make_room_for_first();
  bool make_room_for_last(std::string_view key);
  bool is_narrow() const;
  std::size_t records_bytes(std::size_t prefix_bytes) const;
  void write_narrow(char* page, std::vector<Placed>* placed) const;
  void write_wide(char* pages, std::vector<Placed>* placed) const;

  std::vector<Staged> staged_;
  ByteBuffer bodies_;              // theirs, one behind the other
  std::size_t prefix_bytes_ = 0;   // common to all staged keys
  std::size_t records_bytes_ = 0;  // of all staged records, each rounded up to 4
  uint32_t span_ = 0;
};

}  // namespace ashlar
