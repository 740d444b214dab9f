#include "table/format/packed_tombstones.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/limits.h"

namespace ashlar {
namespace {

RangeTombstoneView read_packed_tombstone(ByteReader* reader) {
  RangeTombstoneView tombstone;
  tombstone.from = reader->prefixed();
  tombstone.to = reader->prefixed();
  tombstone.sequence = reader->varint();
  return tombstone;
}

}  // namespace

Result<PackedTombstones> PackedTombstones::decode(std::string bytes, uint32_t count) {
  ByteReader reader(bytes);
  SequenceNumber newest = 0;
  for (uint32_t i = 0; i < count && reader.ok(); ++i) {
    newest = std::max(newest, read_packed_tombstone(&reader).sequence);
  }
  if (!reader.ok()) return Status::corruption("range tombstones are cut off");
  if (newest > kMaximumSequence) {
    return Status::corruption("the sequence of a range tombstone is too high");
  }
  bytes.resize(bytes.size() - reader.left());
  if (bytes.size() < bytes.capacity() / 2) bytes.shrink_to_fit();
  PackedTombstones packed;
  packed.bytes_ = std::move(bytes);
  packed.count_ = count;
  return packed;
}

void PackedTombstones::add(const RangeTombstoneView& tombstone) {
  append_prefixed(&bytes_, tombstone.from);
  append_prefixed(&bytes_, tombstone.to);
  append_varint(&bytes_, tombstone.sequence);
  ++count_;
}

void PackedTombstones::sort() {
  std::vector<RangeTombstoneView> all = views();
  if (std::is_sorted(all.begin(), all.end(), tombstone_before)) return;
  std::sort(all.begin(), all.end(), tombstone_before);
  PackedTombstones sorted;
  for (const RangeTombstoneView& tombstone : all) sorted.add(tombstone);
  *this = std::move(sorted);
}

void PackedTombstones::append_views(std::vector<RangeTombstoneView>* views) const {
  ByteReader reader(bytes_);
  for (uint32_t i = 0; i < count_; ++i) views->push_back(read_packed_tombstone(&reader));
}

std::vector<RangeTombstoneView> PackedTombstones::views() const {
  std::vector<RangeTombstoneView> all;
  all.reserve(count_);
  append_views(&all);
  return all;
}

}  // namespace ashlar
