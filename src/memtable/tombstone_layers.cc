#include "memtable/tombstone_layers.h"

#include <utility>

namespace ashlar {
namespace {

void append(const RangeTombstones& from, std::vector<RangeTombstoneView>* to) {
  to->insert(to->end(), from.all().begin(), from.all().end());
}

}  // namespace

TombstoneLayers::TombstoneLayers(const TombstoneLayers& older,
                                 std::vector<RangeTombstoneView> added)
    : layers_(older.layers_) {
  while (!layers_.empty() && layers_.back()->all().size() <= added.size()) {
    append(*layers_.back(), &added);
    layers_.pop_back();
  }
  copied_ = added.size();
  added.shrink_to_fit();
  layers_.push_back(
      std::make_shared<const RangeTombstones>(RangeTombstones::borrowing(std::move(added))));
}

std::size_t TombstoneLayers::added_bytes() const {
  constexpr std::size_t kOverheadBytes = 96;  // reference counts and the allocator's headers
  if (layers_.empty()) return 0;
  return sizeof(*this) + layers_.capacity() * sizeof(Layer) + sizeof(RangeTombstones) +
         layers_.back()->memory_bytes() + kOverheadBytes;
}

std::size_t TombstoneLayers::size() const {
  std::size_t size = 0;
  for (const Layer& layer : layers_) size += layer->all().size();
  return size;
}

SequenceNumber TombstoneLayers::covering(std::string_view key, SequenceNumber visible) const {
  for (auto layer = layers_.rbegin(); layer != layers_.rend(); ++layer) {
    const SequenceNumber newest = (*layer)->covering(key, visible);
    if (newest != 0) return newest;
  }
  return 0;
}

RangeTombstones TombstoneLayers::merged() const {
  std::vector<RangeTombstoneView> all;
  all.reserve(size());
  for (const Layer& layer : layers_) append(*layer, &all);
  return RangeTombstones::borrowing(std::move(all));
}

}  // namespace ashlar
