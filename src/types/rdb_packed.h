// The compact sequences that Redis saves as single strings: listpacks, ziplists and intsets.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "types/rdb_input.h"

namespace ashlar::redis::rdb {

enum class Packing : unsigned char { kNone, kListpack, kZiplist, kIntset };

// Reads the next string of the input as such a sequence. A fault fails the input.
//
// Threads: one.
class PackedReader {
 public:
  PackedReader(Input* input, Packing packing);
  PackedReader(const PackedReader&) = delete;
  PackedReader& operator=(const PackedReader&) = delete;

  // False at the end, and after a fault.
  bool has_more();
  // An integer comes as its decimal text. The view is valid until the next call.
  std::string_view next();
  int64_t next_integer();
  // Checks the remaining elements, and returns their number.
  uint64_t skip_rest();

 private:
  uint64_t take_number(std::size_t count);
  std::string_view take_text(uint64_t count);
  std::string_view take_integer(std::size_t count);
  std::string_view text_of(int64_t number);
  std::string_view listpack_value();
  std::string_view ziplist_value();
  void require(bool condition);

  Input& input_;
  const Packing packing_;
  const std::string bytes_;
  std::string_view rest_;          // without the end mark
  std::size_t integer_bytes_ = 0;  // of an intset
  uint64_t stated_count_ = 0;
  uint64_t count_ = 0;
  std::array<char, 20> digits_{};
};

// Threads: one.
class ListpackWriter {
 public:
  void add(std::string_view text);
  void add(int64_t number);
  // Appends the elements of the other.
  void add(const ListpackWriter& other);
  std::size_t bytes() const { return elements_.size(); }
  std::string finish() const;

 private:
  void end_element(std::size_t begin);

  std::string elements_;
  uint64_t count_ = 0;
};

}  // namespace ashlar::redis::rdb
