#include "table/maplet_seek.h"

#include <algorithm>

#include "base/hash.h"
#include "base/limits.h"
#include "base/prefetch.h"

namespace ashlar {

void MapletSeek::begin(const Table& table, const char* image, std::string_view key) {
  table_ = &table;
  image_ = image;
  hash_ = hash_key(key);
  table.prefetch(hash_);
}

const char* MapletSeek::find_record() {
  constexpr std::size_t kTopBytes = 2 * kLineBytes;  // header, prefix and offsets, mostly
  offset_ = table_->likely_offset(hash_);
  if (offset_ == 0) {
    note_failure();
    return nullptr;
  }
  prefetch_lines(image_ + offset_ / kPageBytes * kPageBytes, kTopBytes);
  return image_ + offset_;
}

std::optional<MapletSeek::Place> MapletSeek::confirm(std::string_view key) {
  const LeafView leaf(image_ + offset_ / kPageBytes * kPageBytes);
  if (leaf.is_leaf() && !leaf.wide()) {
    if (const uint32_t slot = leaf.slot_of(key, offset_ % kPageBytes); slot < leaf.count()) {
      debt_ -= std::min(debt_, kRangesPerFailure);
      return Place{leaf, slot};
    }
  }
  note_failure();
  return std::nullopt;
}

}  // namespace ashlar
