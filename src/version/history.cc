#include "version/history.h"

#include <algorithm>

#include "base/coding.h"
#include "base/limits.h"

namespace ashlar {

void History::begin_epoch(SequenceNumber last, uint64_t id) {
  // The first one stays even without a commit: replicas may know its base under no other id.
  const auto is_unused = [&] {
    return epochs.back().base > last || (epochs.back().base == last && epochs.size() > 1);
  };
  while (!epochs.empty() && is_unused()) epochs.pop_back();
  if (epochs.size() == kMostEpochs) {
    epochs.erase(epochs.begin());
    origin = 0;
  }
  epochs.push_back({last, std::max<uint64_t>(id, 1)});
}

Position History::position_of(SequenceNumber sequence) const {
  if (epochs.empty() || sequence < epochs.front().base) return {origin, sequence};
  const auto next =
      std::ranges::lower_bound(epochs.begin() + 1, epochs.end(), sequence, {}, &Epoch::base);
  return {(next - 1)->id, sequence};
}

bool History::includes(const Position& position, SequenceNumber last) const {
  if (position.sequence > last || position.epoch == 0) return false;
  const auto epoch = std::ranges::find(epochs, position.epoch, &Epoch::id);
  if (epoch == epochs.end()) {
    return position.epoch == origin && (epochs.empty() || position.sequence <= epochs.front().base);
  }
  const bool is_newest = epoch + 1 == epochs.end();
  return position.sequence >= epoch->base && (is_newest || position.sequence <= (epoch + 1)->base);
}

std::string History::encode() const {
  std::string bytes;
  append_fixed(&bytes, origin);
  for (const Epoch& epoch : epochs) {
    append_varint(&bytes, epoch.base);
    append_fixed(&bytes, epoch.id);
  }
  return bytes;
}

Result<History> History::decode(std::string_view bytes) {
  History history;
  ByteReader in(bytes);
  history.origin = in.fixed<uint64_t>();
  while (in.ok() && in.left() > 0) {
    const SequenceNumber base = in.varint();
    const auto id = in.fixed<uint64_t>();
    const bool ascends = history.epochs.empty() || history.epochs.back().base <= base;
    if (!ascends || base > kMaximumSequence || id == 0 || history.epochs.size() == kMostEpochs) {
      return Status::corruption("the list of epochs is not valid");
    }
    history.epochs.push_back({base, id});
  }
  if (!in.ok()) return Status::corruption("the list of epochs is cut off");
  return history;
}

}  // namespace ashlar
