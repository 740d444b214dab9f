#include "cluster/model/slots.h"

#include "resp/hash_slot.h"

namespace ashlar::cluster {

static_assert(kSlotCount == redis::kHashSlots);

int slot_of(std::string_view key) {
  return redis::hash_slot(key);
}

SlotRange slots_of_prefix(std::string_view prefix) {
  const std::size_t open = prefix.find('{');
  const std::size_t close = prefix.find('}', open);
  if (close == std::string_view::npos || close == open + 1) return SlotRange::all();
  return {slot_of(prefix), slot_of(prefix)};
}

void SlotRange::append_to(std::string* out) const {
  append_varint(out, static_cast<uint64_t>(first));
  append_varint(out, static_cast<uint64_t>(size()));
}

SlotRange SlotRange::read(ByteReader* in) {
  const uint64_t start = in->varint();
  const uint64_t count = in->varint();
  if (start >= kSlotCount || count == 0 || count > kSlotCount - start) return {};
  return {static_cast<int>(start), static_cast<int>(start + count) - 1};
}

}  // namespace ashlar::cluster
