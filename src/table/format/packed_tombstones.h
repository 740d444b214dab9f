// A table's range tombstones, encoded in memory as they are in the file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ashlar/result.h"
#include "base/range_tombstones.h"

namespace ashlar {

// This is the only copy of their bounds in memory: versions and compactions hold views into it.
//
// Threads: any number may read.
class PackedTombstones {
 public:
  // The first `count` tombstones of `bytes`. kCorruption says what is wrong, but not where.
  static Result<PackedTombstones> decode(std::string bytes, uint32_t count);

  void add(const RangeTombstoneView& tombstone);
  // Into the order of the file: by their first keys, and the newest first.
  void sort();

  uint32_t count() const { return count_; }
  std::string_view bytes() const { return bytes_; }
  std::size_t memory_bytes() const { return count_ == 0 ? 0 : bytes_.capacity(); }
  // The views are valid until this object is changed, moved or destroyed.
  void append_views(std::vector<RangeTombstoneView>* views) const;
  std::vector<RangeTombstoneView> views() const;

 private:
  std::string bytes_;
  uint32_t count_ = 0;
};

}  // namespace ashlar
