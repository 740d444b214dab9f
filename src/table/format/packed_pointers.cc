#include "table/format/packed_pointers.h"

namespace ashlar {
namespace {

constexpr uint64_t to_zigzag(uint64_t difference) {
  return difference << 1 ^ (0 - (difference >> 63));
}

constexpr uint64_t from_zigzag(uint64_t stored) {
  return stored >> 1 ^ (0 - (stored & 1));
}

}  // namespace

void pack_pointers(std::span<const ValuePointer> pointers, std::string* out) {
  std::string steps(pointers.size() * 3 * kMaximumVarint64Bytes, '\0');
  char* to = steps.data();
  ValuePointer last;
  for (const ValuePointer& pointer : pointers) {
    to = store_varint(to, to_zigzag(pointer.file_number - last.file_number));
    to = store_varint(to, to_zigzag(pointer.offset - last.offset - last.length));
    to = store_varint(to, pointer.length);
    last = pointer;
  }
  append_prefixed(out, {steps.data(), to});
  for (const ValuePointer& pointer : pointers) append_fixed(out, pointer.checksum);
}

bool PackedPointers::take(std::string_view* packed, uint32_t count) {
  ByteReader in(*packed);
  steps_ = ByteReader(in.prefixed());
  checksums_ = ByteReader(in.bytes(count * sizeof(uint32_t)));
  last_ = {};
  *packed = {in.at(), in.left()};
  return in.ok();
}

void PackedPointers::unpack_next(char* to) {
  last_.file_number += from_zigzag(steps_.varint());
  last_.offset += last_.length + from_zigzag(steps_.varint());
  last_.length = static_cast<uint32_t>(steps_.varint());
  last_.checksum = checksums_.fixed<uint32_t>();
  last_.encode_to(to);
}

}  // namespace ashlar
